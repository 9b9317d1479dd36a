"""A client for the HTTP API of a Tern cluster."""

from ._client import Client
from ._wire import Consumer, Error, Event, EventStatus, Reading, Status

__all__ = ["Client", "Consumer", "Error", "Event", "EventStatus", "Reading", "Status"]
