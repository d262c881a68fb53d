/// The styles specific to the index page, which lists several runs.
extension Style {
    static let runs = """
        header { padding-top: 1.4rem; }
        h2 { margin: 0; font-size: 1rem; }
        .filter { display: flex; flex-wrap: wrap; align-items: center; gap: .4rem .8rem; margin: 1rem 0; }
        .filter input { flex: 0 1 24rem; min-width: 0; }
        .trends {
          display: grid; gap: 1rem 2rem; grid-template-columns: repeat(auto-fit, minmax(min(100%, 24rem), 1fr));
        }
        figure { margin: 0; }
        .trends svg { display: block; width: 100%; height: 170px; font-size: 12px; }
        .trends path { fill: none; stroke: var(--quiet); stroke-width: 1.5; }
        .trends line { stroke: var(--line); }
        .trends text { fill: var(--quiet); }
        .trends .valid { fill: var(--valid); }
        .trends .unknown { fill: var(--doubtful); }
        .trends .invalid { fill: var(--invalid); }
        .runs { width: 100%; margin-top: 1rem; }
        .runs td:nth-child(2) { white-space: nowrap; }
        .number { text-align: right; white-space: nowrap; }
        """
}
