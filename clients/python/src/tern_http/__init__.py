"""A client for the HTTP API of a Tern cluster."""

from ._async_client import AsyncClient
from ._client import Client
from ._connections import HttpRequest, HttpResponse
from ._member import Transport
from ._pool import Worker
from ._wire import Consumer, Error, Event, EventStatus, Reading, Status, named

__all__ = [
    "AsyncClient",
    "Client",
    "Consumer",
    "Error",
    "Event",
    "EventStatus",
    "HttpRequest",
    "HttpResponse",
    "Reading",
    "Status",
    "Transport",
    "Worker",
    "named",
]
