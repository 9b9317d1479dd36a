"""The package's exceptions. A wrong argument raises TypeError or ValueError instead."""


class Error(Exception):
    """The base class of Tern's errors."""


class ConfigurationError(Error):
    """A setting, flag or option cannot be used."""


class ClosedError(Error):
    """The object is closed, or it belongs to the process that this one was forked from."""


class StateError(Error):
    """The operation is not allowed at this point, such as answering outside a callback."""


class ConnectTimeoutError(Error, TimeoutError):
    """No member accepted the client in time."""


class DisconnectedError(Error, ConnectionError):
    """The session of a plain client has ended. Open a new client."""


class RejectedError(Error):
    """The cluster refused a message from a plain client. The session is still open."""


class CallError(Error):
    """A call ended without a reply. The subclass says whether the command was applied."""


class NotAppliedError(CallError):
    """The command was not applied, so it is safe to repeat."""


class OutcomeUnknownError(CallError):
    """The command was applied once or not at all."""


class ReplyLostError(CallError):
    """The command was applied once, but its reply is not available."""


class CallFailedError(CallError):
    """The command was applied once, and a service written in C++ threw an exception."""
