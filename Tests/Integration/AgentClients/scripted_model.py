"""A model on loopback that records each request and gives scripted replies, in Anthropic's and OpenAI's formats."""

import collections
import json
import threading
import uuid
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Object = dict[str, Any]


@dataclass
class Call:
    """A call of a tool. A text as input is for a tool of Codex that takes no JSON."""

    name: str
    input: Object | str
    namespace: str | None = None


class Refusal:
    """An error of the API that clients do not retry."""


Reply = str | Call | Refusal


def anthropic_events(reply: str | Call) -> list[Object]:
    block: Object = {"type": "text", "text": ""}
    delta: Object = {"type": "text_delta", "text": reply}
    if isinstance(reply, Call):
        block = {"type": "tool_use", "id": f"toolu_{uuid.uuid4().hex}", "name": reply.name, "input": {}}
        delta = {"type": "input_json_delta", "partial_json": json.dumps(reply.input)}
    usage = {"input_tokens": 1, "output_tokens": 1}
    message = {"id": f"msg_{uuid.uuid4().hex}", "type": "message", "role": "assistant", "model": "mock", "content": []}
    end = {"stop_reason": "tool_use" if isinstance(reply, Call) else "end_turn"}
    return [
        {"type": "message_start", "message": {**message, "usage": usage}},
        {"type": "content_block_start", "index": 0, "content_block": block},
        {"type": "content_block_delta", "index": 0, "delta": delta},
        {"type": "content_block_stop", "index": 0},
        {"type": "message_delta", "delta": end, "usage": usage},
        {"type": "message_stop"},
    ]


def openai_events(reply: str | Call) -> list[Object]:
    item: Object = {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": reply}]}
    if isinstance(reply, Call):
        item = {"call_id": f"call_{uuid.uuid4().hex}", "name": reply.name, "namespace": reply.namespace}
        if isinstance(reply.input, str):
            item |= {"type": "custom_tool_call", "input": reply.input}
        else:
            item |= {"type": "function_call", "arguments": json.dumps(reply.input)}
    response = {"id": f"resp_{uuid.uuid4().hex}"}
    return [
        {"type": "response.created", "response": response},
        {"type": "response.output_item.done", "item": item},
        {"type": "response.completed", "response": response},
    ]


class Model(ThreadingHTTPServer):
    """Each request takes the next of `replies`, or "Done." if there is none."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.replies: collections.deque[Reply] = collections.deque()
        self.requests: list[Object] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def script(self, *replies: Reply) -> None:
        """Also forgets the requests so far."""
        self.replies = collections.deque(replies)
        self.requests = []

    def sent(self, number: int = -1) -> str:
        return json.dumps(self.requests[number], ensure_ascii=False)


class Handler(BaseHTTPRequestHandler):
    server: Model

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        events = {"/v1/messages": anthropic_events, "/v1/responses": openai_events}.get(self.path.partition("?")[0])
        if events is None:
            return self.send_error(404)
        self.server.requests.append(body)
        reply = self.server.replies.popleft() if self.server.replies else "Done."
        if isinstance(reply, Refusal):
            error = {"type": "error", "error": {"type": "invalid_request_error", "message": "scripted refusal"}}
            return self.respond(400, "application/json", json.dumps(error))
        stream = "".join(f"event: {event['type']}\ndata: {json.dumps(event)}\n\n" for event in events(reply))
        self.respond(200, "text/event-stream", stream)

    def respond(self, status: int, content_type: str, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, format: str, *arguments: object) -> None:
        pass
