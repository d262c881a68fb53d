"""The Python client of Mneme, a replicated memory store for AI agents.

`open` uses a directory on this machine, and `connect` a cluster. Both return a `Client`.
"""

from ._approvals import Request
from ._client import AsyncClient, Client, Target, client_for, connect, connect_async, open, open_async, temporary
from ._erasure import NamespaceErasure
from ._errors import (
    ApprovalPending,
    Conflict,
    Error,
    InvalidRequest,
    LeaseLost,
    LeaseTaken,
    NotFound,
    OutcomeUnknown,
    PermissionDenied,
    PositionGone,
    RateLimited,
    Refused,
    StartFailed,
    Unavailable,
)
from ._leases import Lease, LeaseStatus
from ._local import stop
from ._memories import Corrected, History, Memory, Remembered, RememberedList, Stored, Version
from ._records import (
    Append,
    AsyncRecords,
    Check,
    Delete,
    DeletePrefix,
    Find,
    Get,
    Pop,
    Put,
    Record,
    Records,
    Space,
    Step,
    StepResult,
)
from ._users import user_namespace
from ._values import Erasure, Page
from ._watch import AsyncWatch, Change, Watch

__version__ = "0.8.0"

__all__ = [
    "Append", "ApprovalPending", "AsyncClient", "AsyncRecords", "AsyncWatch", "Change", "Check", "Client", "Conflict",
    "Corrected", "Delete", "DeletePrefix", "Erasure", "Error", "Find", "Get", "History", "InvalidRequest", "Lease",
    "LeaseLost", "LeaseStatus", "LeaseTaken", "Memory", "NamespaceErasure", "NotFound", "OutcomeUnknown", "Page",
    "PermissionDenied", "Pop", "PositionGone", "Put", "RateLimited", "Record", "Records", "Refused", "Remembered",
    "RememberedList", "Request", "Space", "StartFailed", "Step", "StepResult", "Stored", "Target", "Unavailable",
    "Version", "Watch", "client_for", "connect", "connect_async", "open", "open_async", "stop", "temporary",
    "user_namespace",
]  # fmt: skip
