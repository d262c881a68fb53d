"""Remembers, corrects and recalls a fact, and counts its own runs. The data stays in ./memory."""

import mnemedb

db = mnemedb.open("./memory")  # or mnemedb.connect("node-1:9077,node-2:9077,node-3:9077")

if not db.recall("when do we deploy"):
    fact = db.remember("We deploy on Tuesdays")
    db.correct(fact.id, "We deploy on Thursdays")
print(db.recall("when do we deploy")[0].content)

# The lease lets one process at a time read and write the counter.
with db.lease("runs", wait_secs=60):
    record = db.records.get("counters", "runs")
    runs = record.value + 1 if record else 1
    db.records.put("counters", "runs", runs)
print("run", runs)
