"""A mock of Ollama's /api/chat with fixed responses. It prints its port. Only notes about lunch contradict."""
import http.server
import json


class Model(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        task, notes = (message["content"] for message in request["messages"])
        if "contradict" in task:
            answer = "Yes." if "Lunch" in notes else "No."
        else:
            answer = "One\nTwo" if "tags" in task else "A summary."
        body = json.dumps({"message": {"content": answer}}).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = http.server.HTTPServer(("127.0.0.1", 0), Model)
print(server.server_port, flush=True)
server.serve_forever()
