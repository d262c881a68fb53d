"""The invented memories of a small company's agents: what the tests look at, and the pictures show."""
import datetime
import uuid

# Name, days ago, namespace, author, title, content, tags.
MEMORIES = [
    ("fridays", 150, "acme/eng/release", "ada", "Deploy on Fridays",
     "Releases go out on Friday afternoon, after the weekly review.", ["release"]),
    ("outage", 96, "acme/ops/incidents", "ai:oncall", "Checkout outage after a Friday release",
     "A migration locked the orders table for 41 minutes. Nobody who knew the change was still at work.", ["incident"]),
    ("day", 88, "acme/eng/release", "ai:planner", "Deploy day",
     "We deploy to production on Tuesdays at 10:00 UTC, when both the platform team and support are at work.\n\n"
     "Urgent fixes may go out on other days once the engineer on call agrees.", ["release", "decision"]),
    ("checklist", 70, "acme/eng/release", "ai:planner", "Release checklist",
     "Before you deploy: run migrations on staging, tag the commit, and tell support what will change.", ["release"]),
    ("rollback", 52, "acme/eng/release", "ai:oncall", "Rolling back a release",
     "Ship the previous tag to production first, and look for the cause afterwards. It takes four minutes.", ["runbook"]),
    ("freeze", 40, "acme/eng/release", "grace", "Freeze during the autumn sale",
     "Nobody may deploy while the sale runs. Only fixes to payments are exempt.", ["release"]),
    ("migrations", 80, "acme/eng/database", "ai:reviewer", "Migrations must not lock tables",
     "Add columns without defaults, build indexes concurrently, and fill rows in batches.", ["postgres"]),
    ("backups", 120, "acme/eng/database", "ai:oncall", "Backups",
     "The orders database is copied every night, and a restore is rehearsed each month.", ["postgres"]),
    ("rota", 30, "acme/ops", "grace", "Who is on call",
     "The rota changes on Mondays at noon. Page the second engineer after ten minutes of silence.", []),
    ("refunds", 21, "acme/support", "ai:support", "Refunds",
     "Orders below 50 euros are refunded without questions. Larger ones need a note from finance.", ["policy"]),
    ("style", 12, "people/ada", "ai:reviewer", "Ada prefers small pull requests",
     "She reviews in the morning and wants one change in each request.", ["preference"]),
    ("tokens", 9, "acme/security", "grace", "Tokens rotate every 90 days",
     "Service tokens come from the vault, and never stand in a repository.", ["security"]),
]
# Source, relation, target, and how many days ago the link began and ended.
LINKS = [
    ("outage", "related_to", "fridays", 96, None), ("day", "supersedes", "fridays", 88, None),
    ("day", "derived_from", "outage", 88, None), ("checklist", "derived_from", "day", 70, None),
    ("rollback", "related_to", "checklist", 52, None), ("freeze", "contradicts", "day", 40, 18),
    ("outage", "related_to", "migrations", 80, None),
]
RUNBOOK = """Run this **before** each release, from `ops/`:

```sh
make migrate ENV=staging   # takes about a minute
make smoke ENV=staging
```

| step | owner | minutes |
|---|---|--:|
| Migrate | platform | 1 |
| Smoke test | *on call* | 12 |

## If it fails

1. Stop the rollout.
2. Tell support, as [the handbook](https://example.com/handbook) says.
"""
# Hours to live, namespace, author, title, content, tags.
RECENT = [
    (None, "acme/eng/release", "ai:planner", "Staging runbook", RUNBOOK, ["runbook", "release"]),
    (150, "acme/eng/database", "ai:reviewer:pid-311", "The invoices index is being rebuilt",
     "Queries on `invoices` are slow until Thursday.", ["postgres"]),
    (70, "people/ada", "ai:planner", "Ada is away this week", "Send reviews to Grace.", []),
    (5, "acme/ops/incidents", "ai:oncall:pid-4102", "Payments time out in one region",
     "The provider has confirmed it. Retries succeed after **two seconds**.", ["incident"]),
]
RECORDS = [
    (["langgraph", "store", "users"], "ada", {"name": "Ada", "age": 36, "likes": ["small changes", "tea"]}),
    (["langgraph", "store", "users"], "grace", {"name": "Grace", "age": 29, "likes": ["compilers"]}),
    (["langgraph", "checkpoints", "thread-7"], "step-0003", {"next": ["review"], "messages": 12}),
    (["sessions", "support"], "ticket-1182", {"role": "user", "content": "Where is my refund?"}),
]


def id_of(name):
    return str(uuid.uuid5(uuid.NAMESPACE_URL, name))


def ago(days):
    return None if days is None else (datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days)).isoformat()


def fill(node):
    memories = [
        {"id": id_of(name), "namespace": namespace, "title": title, "content": content, "tags": tags, "tier": "long",
         "source": "api", "created_at": ago(days), "metadata": {"agent_id": author}}
        for name, days, namespace, author, title, content, tags in MEMORIES]
    links = [
        {"source_id": id_of(source), "target_id": id_of(target), "relation": relation, "created_at": ago(start),
         "valid_from": ago(start), "valid_until": ago(end)}
        for source, relation, target, start, end in LINKS]
    answer = node.call(
        "POST", "import", {"memories": [{**row, "updated_at": row["created_at"]} for row in memories], "links": links},
        "ada")
    assert not answer["errors"], answer
    node.call("POST", "namespaces", {"namespace": "acme/security", "governance": {"write": "approve"}}, "grace")
    node.call("POST", "namespaces", {"namespace": "acme/support", "governance": {"write": "any"}}, "grace")
    node.store("Staging may share the production token", "It would save a request to the vault in each test run.",
               "ai:planner", namespace="acme/security")
    node.store("Report leaked tokens at once", "Revoke the token first, then tell the security channel.",
               "ai:oncall", namespace="acme/security")


def add_recent(node):
    """Memories of the last days, most of which expire, and two archived ones."""
    for hours, namespace, author, title, content, tags in RECENT:
        life = {"tier": "short" if hours < 24 else "mid", "ttl_secs": hours * 3600} if hours else {"tier": "long"}
        node.store(title, content, author, namespace=namespace, tags=tags, **life)
    node.store("Old staging address", "It was `staging.example.com`, until the move.", namespace="acme/old", tags=["dns"])
    node.store("Übergabe on Mondays", "The handover is at noon.", "grace", namespace="acme/old/ops")
    for namespace in ("acme/old", "acme/old/ops"):
        node.call("POST", "forget", {"namespace": namespace}, "ada")


def add_facts(node):
    """Remembered texts, of which one is updated and one corrected."""
    cache = node.remember("The cache is Redis 6", "ai:reviewer", namespace="acme/eng")
    node.call("PUT", f"memories/{cache}", {"content": "The cache is Valkey 8"}, "ai:reviewer")
    old = node.remember("A production deploy needs one approval", "ai:planner", namespace="acme/eng/release")
    node.correct(old, "A production deploy needs two approvals", "grace")


def add_records(node):
    steps = [{"op": "put", "space": space, "key": key, "value": value, "text": " ".join(value.get("likes", [key]))}
             for space, key, value in RECORDS]
    node.call("POST", "/api/v2/write", {"steps": steps}, "ada")
