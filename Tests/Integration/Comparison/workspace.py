"""The files of one author: a clone of the project, and the inputs that the guide's commands name."""

import json
import zipfile

from shell import Shell

NOTES = {
    ".gitignore": "notes/*\n!notes/.gitkeep\nprivate.md\n",
    "notes/.gitkeep": "",
    "docs/deploy.md": "# Deploying\n\nRun the migrations before the new image starts.\n",
    "docs/cache.md": "---\ntitle: The cache\ndate: 2024-03-09\n---\nEntries live for an hour.\n",
    "docs/billing.md": "# Billing\n\nInvoices leave on the first of each month.\n",
    "handbook/reviews.md": "# Reviews\n\nEvery change has one reviewer.\n",
    "handbook/duty.md": "# Duty\n\nThe duty changes on Mondays.\n",
}
TURNS = [("user", "Which port does staging use?"), ("assistant", "It uses 8443."), ("user", "Thanks, noted.")]

# Both fail if their call does. A capture runs in the background, so `hook` waits for its summary.
FUNCTIONS = r"""
tool() {
  {
    echo '{"jsonrpc":"2.0","id":0,"method":"initialize","params":{"protocolVersion":"2025-11-25","capabilities":{}}}'
    echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"'$1'","arguments":'"$2"'}}'
  } | mneme mcp --profile agent |
    jq -r 'select(.id == 1) | .result.content[0].text, if .result.isError then error("isError") else empty end'
}
hook() {
  local log=~/.local/share/mneme/capture.log
  rm -f $log
  jq -nc --arg event $1 '{hook_event_name: $event, prompt: "which service has port 8017", cwd: env.PWD,
    session_id: (env.AUTHOR + $event), transcript_path: (env.PWD + "/../session.jsonl")}' |
    mneme mcp hook --client claude > ../answer
  if [ $1 = Stop ]; then
    timeout 20 sh -c "until grep -qs ^Messages $log; do sleep 0.05; done"
    cat $log
  else
    cat ../answer
    grep -q additionalContext ../answer
  fi
}
"""


def write(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def lines(*rows):
    return "".join(json.dumps(row) + "\n" for row in rows)


def chat_export():
    mapping = {
        f"n{number}": {"parent": f"n{number - 1}", "message": {"author": {"role": role}, "content": {"parts": [text]}}}
        for number, (role, text) in enumerate(TURNS)}
    return [{"id": "one", "title": "Staging", "create_time": 1750000000, "current_node": "n2", "mapping": mapping}]


def transcript(session):
    return lines(*(
        {
            "type": role, "uuid": f"{session}{number}", "parentUuid": f"{session}{number - 1}" if number else None,
            "sessionId": session, "timestamp": "2100-01-01T00:00:00Z", "message": {"role": role, "content": text}}
        for number, (role, text) in enumerate(TURNS)))


class Author:
    """Someone with a shell in a clone of the project. Authors who share a home are one person."""

    def __init__(self, name, home, environment, remote="git@example.com:acme/shop.git"):
        self.name = name
        self.home = home
        self.clone = home / name / "shop"
        write(self.clone, NOTES)
        variables = {"HOME": str(home), "AUTHOR": name, "NO_COLOR": "1", "MNEME_EMBEDDINGS": "off"}
        self.shell = Shell(environment | variables, home / name / "state")
        self.prepare(f"""
            cd {self.clone}
            git init --quiet
            git remote add origin {remote}
            git add .
            git -c user.name={name} -c user.email={name}@example.com commit --quiet --message Start
            {FUNCTIONS}""")

    def prepare(self, script):
        """Runs commands that are not compared, and returns their output."""
        result = self.shell.run(script, on_terminal=False)
        assert result.returncode == 0, f"{script}\n{result.stdout}{result.stderr}"
        return result.stdout.strip()

    def add_inputs(self):
        fact = {"content": f"{self.name} likes tea", "namespace": "shop/users/eve", "date": "2024-03-09"}
        write(self.clone, {
            "notes/ideas.md": f"# Ideas of {self.name}\n\nTry a smaller image.\n",
            "docs/private.md": "# Private\n\nThe door code is 4711.\n",
            "mem0.jsonl": lines(fact),
            "chroma.jsonl": lines(fact | {"content": f"{self.name} likes cake"}),
            "memory.jsonl": lines({"type": "entity", "name": self.name, "entityType": "person", "observations": []}),
            "memories.csv": f"content,date\n{self.name} joined the team,2024-06-05\n",
            "write-report.sh": "#!/bin/sh\nmneme store -n shop/team -T Report -c Done\n",
            "../session.jsonl": transcript(self.name),
        })
        (self.clone / "write-report.sh").chmod(0o755)
        write(self.home, {".claude/projects/home-shop/memory/style.md": "# Style\n\nPrefer short functions.\n"})
        (self.home / "Downloads").mkdir(exist_ok=True)
        with zipfile.ZipFile(self.home / "Downloads/chatgpt.zip", "w") as archive:
            archive.writestr("conversations.json", json.dumps(chat_export()))
