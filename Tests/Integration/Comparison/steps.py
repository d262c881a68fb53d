"""The steps of the comparison: the commands of the guide's pages, and those that their text only describes."""

import dataclasses
import re

from processes import ROOT
from shell import prompted_commands, script_commands

GUIDE = ROOT / "docs/guide"
ROLE = "read|write|approve|admin|monitor|audit"

# The tutorial has no keys, so the roles for these commands of it are in the reference's row of their route.
TUTORIAL_ROUTES = {"mneme cluster status": "GET /cluster/v1/status", "mneme import": "POST /cluster/v1/import"}

# The commands that are not run, and why.
SKIPPED = {
    r"make |pip install|npm install|mneme model fetch": "installs something",
    r"mneme cluster up|kill |export MNEME_ENDPOINTS|mneme start|mkdir notes": "leaves the store or the project",
    r"mneme watch|curl -N|mneme sync-daemon": "does not end",
    r"for worker in|wait$": "is a race, with a different number of requests each time",
    r"sleep 2": "only takes time",
    r"ai-memory |/path/to/old": "needs ai-memory v0.6.3",
}
# The commands that fail on purpose, or because they are an alternative to the one before them.
FAILING = r"curl -si -X PUT .*If-Match|curl .*\$OLD/correct"
# These ask before they act, so they need a terminal.
ASKING = r"mneme (erase|undo|mcp (un)?install) "
# These print the results of a recall.
RANKING = r"recall|remember|correct|(?<!--)\bhook\b"

# A reader replaces the guide's addresses and names with her own. A member's key reaches only `shop` and below.
REPLACEMENTS = [
    (r"(http://)?(localhost|127\.0\.0\.1|old):9077/", "NODE/"),
    (r" --endpoints (127\.0\.0\.1:907\d|new:9077)", ""),
    # These commands never start a personal node, and would try the default port.
    (r"^mneme (cluster|subtrees) .*", r'\g<0> --endpoints "$ENDPOINTS" $CERTIFICATES'),
    (r"a:9077,b:9077,c:9077", '"$ENDPOINTS"'),
    (r"--certs certs/client-ada --api-key-file ada.key", "$CERTIFICATES --api-key-file ~/key"),
    (r"""(?<=[ "'=/])(users/ann|team|prod|ops|acme|proto|rocket|backend|billing|org)(?=[ "'/&\n]|$)""", r"shop/\1"),
    # The policy of one page must not hold for the next.
    (r"shop/team/(\*\*|web)", r"shop/unit/\1"),
    (r"namespaces/shop/prod", "namespaces/shop%2Fprod"),
    (r'"scope":"shop/team"', '"scope":"team"'),
    (r'\["(users|docs)"', r'["shop", "\1"'),
    (r"examples/csv_to_jsonl.py", str(GUIDE.parents[1] / "examples/csv_to_jsonl.py")),
    (r"records list users", "records list shop/users"),
    (r"3f2a91c0|3b77768a", '"$MEMORY"'),
    (r"undo --agent ai:planner", 'undo --namespace shop/ops --agent "$AUTHOR"'),
    (r"""'X-Agent-Id: ada'(?= \\\n +-d '\{"title")""", '"X-Agent-Id: $AUTHOR"'),
    (r"""(?<=X-Agent-Id: )ada|(?<="agent":")ada""", "lead"),
    (r"'X-Agent-Id: ai:planner'", '"X-Agent-Id: $AUTHOR"'),
    (r"--ttl 1\b", "--ttl 600"),
]

# The commands that are run before those of a section.
BEFORE = {
    ("history.md", "History, undo and erasure"): [
        'MEMORY=$(mneme store -n shop/ops -T "SSH port" -c "sshd listens on 49222" --agent-id "$AUTHOR" --json'
        " | jq -r .id)",
        'mneme update "$MEMORY" -c "sshd listens on 2222" --agent-id "$AUTHOR"'],
    ("history.md", "Erase"): [
        'MEMORY=$(mneme store -n shop/ops -T "Database password" -c "hunter2" --json | jq -r .id)'],
    ("history.md", "Erase one person's data"): [
        'mneme remember -n shop/users/ann "Ann drinks tea"',
        """mneme records put langgraph/store/shop/users/ann drink '"tea"'""",
        "mneme export --namespace shop/users/ann > ann.json; jq .count ann.json"],
    ("projects.md", "Move memories"): [
        'mneme remember -n shop/proto "$AUTHOR wrote the prototype"',
        'MEMORY=$(mneme remember -n shop/backend "$AUTHOR sends the invoices" --json | jq -r .id)'],
    ("recall.md", "Corrections"): [
        'OLD=$(mneme remember "$AUTHOR runs sshd on port 22" --json | jq -r .id)',
        'NEW=$(mneme remember "$AUTHOR has closed port 22" --json | jq -r .id)'],
}
# The commands that are run after those of a section. `tool` calls a tool for agents, and `hook` a hook.
AFTER = {
    ("getting-started.md", "Forget"): [
        "mneme list",
        "mneme list -n shop --limit 30",
        "mneme list -n shop --json",
        "mneme search port -n shop"],
    ("mcp.md", "Tools for agents"): [
        """FACT=$(tool remember "{\\"text\\": \\"$AUTHOR deploys on Mondays\\"}" | grep -Po '\\w{8}(?= in shop)')""",
        '''tool correct "{\\"id\\": \\"$FACT\\", \\"text\\": \\"$AUTHOR deploys on Fridays\\"}"''',
        '''tool get "{\\"id\\": \\"$FACT\\"}"''',
        """tool recall '{"query": "who deploys on Fridays"}'""",
        "tool list '{}'",
        '''tool forget "{\\"id\\": \\"$FACT\\"}"''',
        """tool remember '{"text": "Holidays need a week of notice", "namespace": "shop/handbook"}'"""],
    ("hooks.md", "If a hook fails"): [
        "mneme mcp install --client claude --connection default --hooks --capture",
        "hook SessionStart",
        "hook UserPromptSubmit",
        "hook Stop",
        "mneme mcp uninstall --client claude"],
    ("policies.md", "Approvals"): [
        'mneme remember -n shop/handbook "$AUTHOR works from home on Fridays"',
        "mneme pending list"],
    ("working-together.md", "Example"): ['mneme lease release "$lease"'],
}
# These come last, since a fault in them would change the result of every later step.
LAST = {
    ("importing.md", "Keep a folder of notes current"): [
        "mneme mine handbook -n shop/handbook",
        "mneme mine notes -n shop/notes"],
    ("connections.md", "Which store is used"): [
        "mneme import ~/personal.json",
        """tool recall '{"query": "checkout page"}' | grep 'The fork'"""],
}


@dataclasses.dataclass
class Step:
    page: str
    command: str
    # The output that the page shows.
    shown: str
    # The roles of which the step's section says that a key needs them.
    roles: set

    def is_excused(self, output):
        """Whether its section names the role that a refusal asks for. Some refusals name none."""
        asked = set(re.findall(rf"(?:needs|permission) '?({ROLE})\b", output))
        return bool(self.roles & asked if asked else self.roles)

    @property
    def asks(self):
        return bool(re.match(ASKING, self.command))

    @property
    def is_ranked(self):
        return bool(re.search(RANKING, self.command))

    @property
    def may_fail(self):
        return bool(re.match(FAILING, self.command, re.DOTALL))


def sections(page):
    """Yields each heading of a page with the text below it."""
    parts = re.split(r"(?ms)^(?:#+ ([^\n]*)|(```.*?^```))", (GUIDE / page).read_text())
    heading, text = None, ""
    for next_heading, block, rest in zip(parts[1::3], parts[2::3], parts[3::3]):
        if next_heading:
            if heading:
                yield heading, text
            heading, text = next_heading, ""
        text += (block or "") + rest
    yield heading, text


def printed_commands(section):
    for language, block in re.findall(r"(?sm)^```(\w*)\n(.*?)^```", section):
        if language == "console":
            yield from prompted_commands(block)
        elif language == "sh":
            yield from ((command, "") for command in script_commands(block))


def adapted(command):
    for pattern, replacement in REPLACEMENTS:
        command = re.sub(pattern, replacement, command)
    return command


def tutorial_roles(command):
    routes = [route for start, route in TUTORIAL_ROUTES.items() if command.startswith(start)]
    rows = (ROOT / "docs/reference/permissions.md").read_text().splitlines()
    return set(re.findall(rf"`({ROLE})`", "".join(row for row in rows for route in routes if f"`{route}`" in row)))


def all_steps():
    """Returns two rounds of steps. The first follows the guide's contents."""
    pages = re.findall(r"(?m)^\| \[.*?\]\((.*?)\)", (GUIDE / "README.md").read_text())
    # It needs two machines, which Manual/several_machines.py provides.
    pages.remove("several-machines.md")
    texts = {(page, heading): text for page in pages for heading, text in sections(page)}
    missing = {*BEFORE, *AFTER, *LAST} - set(texts)
    assert not missing, f"the guide no longer has the sections {missing}"

    def step(place, command, shown=""):
        if place[0] == "getting-started.md":
            return Step(place[0], command, shown, tutorial_roles(command))
        return Step(place[0], command, shown, set(re.findall(rf"\bneeds\s+`({ROLE})`", texts[place])))

    steps = []
    for place, text in texts.items():
        steps += [step(place, command) for command in BEFORE.get(place, [])]
        steps += [
            step(place, adapted(command), shown) for command, shown in printed_commands(text)
            if not any(re.match(pattern, command) for pattern in SKIPPED)]
        steps += [step(place, command) for command in AFTER.get(place, [])]
    return [steps, [step(place, command) for place, commands in LAST.items() for command in commands]]
