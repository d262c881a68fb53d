/// Facts that were corrected once or several times, and queries for their current state.
///
/// The texts and labels are model-written. A query uses the words of the first statement, as people do who remember
/// it, and most corrections share few words with it.
enum Corrections {
    /// Each line has a query, the first statement and three corrections.
    private static let facts = """
        What is the SSH port of the server?|The SSH port of the server is 22.|We moved sshd to 49222 after the audit.|\
        The daemon listens on 50022 now.|Remote logins go through 2200 since the firewall change.
        When is the weekly team meeting?|The weekly team meeting is on Monday at ten.|Our sync moved to Wednesdays.|\
        From now on we gather on Thursday afternoons.|Friday at nine suits everyone better.
        Where does Maria live?|Maria lives in Lisbon.|She relocated to Porto in spring.|Her new flat is in Madrid.|\
        She has settled in Valencia for good.
        Which database does the shop use?|The shop uses MySQL as its database.|Orders were migrated to Postgres.|\
        Everything runs on CockroachDB now.|We went back to plain SQLite.
        Who is my dentist?|My dentist is Dr. Okafor.|I switched to Dr. Lind.|Dr. Haas took over the practice.|\
        Dr. Rossi looks after my teeth now.
        How long are backups kept?|Backups are kept for 30 days.|Legal wants snapshots retained for a year.|\
        Retention was cut to a quarter.|Six months is the final compromise.
        What car does Tom drive?|Tom drives a blue Fiat car.|He traded it for a Volvo.|He leases a Kia these days.|\
        His latest is an electric Renault.
        Which branch do we release from?|We release from the master branch.|Builds are cut off main.|\
        Only stable gets shipped.|Tags on trunk replace all that.
        What is the rent for the office?|The rent for the office is 2000 a month.|The landlord raised it to 2300.|\
        We negotiated it down to 2150.|The new lease says 2400.
        Who leads the payments team?|Priya leads the payments team.|Jonas took over from her.|Mei is in charge now.|\
        Omar was promoted to head it.
        What coffee does Ana like?|Ana likes her coffee with milk.|She drinks it black now.|She only has decaf.|\
        She gave it up for green tea.
        Which Python version does the project need?|The project needs Python version 3.8.|The minimum went up to 3.10.|\
        We require 3.11 for tomllib.|Anything below 3.13 is unsupported.
        When does the flight to Oslo leave?|The flight to Oslo leaves at 7:15.|The airline rebooked us for 9:40.|\
        Departure slipped to noon.|We take the evening plane at 18:05.
        Where are the logs stored?|The logs are stored in /var/log/app.|Output goes to journald now.|\
        We ship everything to Loki.|Look in the S3 bucket named traces.
        Where is the spare key?|The spare key is under the flower pot.|I gave it to the neighbour.|\
        It hangs in the garage.|My sister has it now.
        What is the API rate limit?|The API rate limit is 100 requests a minute.|Clients may send 600 now.|\
        Throttling starts at 300 since the outage.|The quota was doubled again.
        Which school does Leo attend?|Leo attends Hillside school.|He transferred to St. Mary's.|\
        He started at Northgate in autumn.|He is taught at home this year.
        How do we run the tests?|We run the tests with nose.|The suite was ported to pytest.|Use tox for everything.|\
        Just type make check.
        When is the report due?|The report is due on 1 March.|The deadline was extended to April.|\
        They want it by mid May.|Hand it in before the summer break.
        Which region hosts production?|Production is hosted in the region us-east-1.|We moved it all to Frankfurt.|\
        The cluster runs in Dublin now.|Stockholm was cheaper, so we are there.
        """.split(separator: "\n").map { $0.split(separator: "|").map(String.init) }

    /// - Parameter endDay: The day of the last correction, in days since 1970.
    static func labelled(endDay: Int, _ sampler: Sampler) -> LabelledSet {
        var draw = sampler
        var set = LabelledSet(memories: [], queries: [])
        let chosen = draw.several(facts.count, of: facts)
        for kind in [QueryKind.correctedOnce, .correctedSeveral] {
            for fact in chosen {
                var current: String?
                let statements = fact.dropFirst().prefix(kind == .correctedOnce ? 2 : draw.integer(3...4))
                for (round, content) in statements.enumerated() {
                    let id = Timetable(endDay: endDay).uuid(&draw)
                    let second = (endDay - 30 * (3 - round)) * CalendarTime.secondsPerDay + draw.integer(0...80_000)
                    set.memories.append(
                        EvalMemory(
                            id: id, in: kind.rawValue, title: "Note \(id.prefix(8))", content: content, at: second))
                    if let current { set.corrections.append((id, current)) }
                    current = id
                }
                set.queries.append(
                    EvalQuery(
                        kind: kind, text: fact[0], namespace: kind.rawValue, relevant: [current].compactMap { $0 }))
            }
        }
        set.memories.sort { ($0.createdAt, $0.id) < ($1.createdAt, $1.id) }
        return set
    }
}
