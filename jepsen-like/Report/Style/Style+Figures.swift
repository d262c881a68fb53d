/// The styles specific to a run's report: results, charts, timeline and counter-examples.
///
/// A phone must show everything that a wide screen does.
extension Style {
    static let figures = """
        .top { margin: 0 -1rem; padding: 1.4rem 1rem 1rem; border-top: .45rem solid var(--doubtful); }
        .top.valid { border-color: var(--valid); }
        .top.invalid { border-color: var(--invalid); }
        .title { font-weight: 600; }
        .title .quiet { font-weight: 400; }
        .story { max-width: 60rem; font-size: 1.1rem; }
        .figures, .legend { display: flex; flex-wrap: wrap; gap: .2rem 1.4rem; }
        nav { display: flex; flex-wrap: wrap; gap: .2rem 1.2rem; margin-top: .8rem; }

        .changes { margin: .6rem 0 1rem; }
        .verdicts { width: 100%; }
        .verdicts .judge > * { padding-top: .7rem; }
        .verdicts th[scope=row] { font-size: 1.05rem; }
        .verdicts th p { margin: 0; color: var(--quiet); font-size: .95rem; font-weight: 400; }
        .verdicts .details > td { padding: 0 0 .8rem 1rem; border-top: 0; }
        .facts { display: flex; flex-wrap: wrap; gap: .1rem 1.2rem; }
        .findings li { margin: .4rem 0; padding-left: .8rem; border-left: .2rem solid var(--line); }
        .links { margin: .1rem 0; font-size: .9rem; }
        .links a { margin-right: 1rem; }
        .wide summary { color: var(--quiet); }

        .example { margin: .5rem 0; padding: .5rem .8rem; border: 1px solid var(--line); border-radius: .5rem; }
        .example strong { margin-right: .4rem; }
        .calls { font-size: .9rem; }
        .calls td:nth-child(-n+4) { white-space: nowrap; }
        .calls td:nth-child(9) { min-width: 8rem; }
        .calls .named { background: var(--panel); font-weight: 600; }
        .calls .named td:first-child { color: var(--mark); }
        .calls .failed { color: var(--failed); }
        .calls .unknown { color: var(--unknown); }

        figure { margin: 1.4rem 0; }
        figcaption h3, figcaption p { margin: 0; }
        .legend svg { width: .9rem; height: .9rem; vertical-align: -.1rem; }
        .legend .ok { fill: var(--ok); }
        .legend .failed { fill: var(--failed); }
        .legend .unknown { stroke: var(--unknown); stroke-width: 2; }
        .swatch { display: inline-block; width: .9rem; height: .9rem; border-radius: .2rem; vertical-align: -.1rem; }
        .plot { position: relative; margin-top: .4rem; }
        .plot canvas { display: block; width: 100%; touch-action: pan-y; }
        .plot.tall { max-height: 75vh; overflow-y: auto; border-block: 1px solid var(--line); }
        .cursor, .window { position: absolute; top: 0; bottom: 22px; pointer-events: none; }
        .cursor { background: var(--ink); }
        .window { min-width: 3px; border: 1px solid var(--ink); border-block: 0; background: rgb(127 127 127 / .12); }
        #tip {
          position: fixed; z-index: 2; max-width: min(30rem, 92vw); padding: .5rem .7rem; border-radius: .4rem;
          background: var(--ink); color: var(--paper); font-size: .85rem; white-space: pre-line; pointer-events: none;
        }

        .controls { display: flex; flex-wrap: wrap; align-items: center; gap: .5rem 1rem; margin: .6rem 0; }
        .controls label { display: flex; flex: 1 1 16rem; align-items: center; gap: .6rem; }
        .controls input { flex: 1; min-width: 6rem; }
        #call-details dl, dl.header, .kinds { display: grid; gap: .5rem 1rem; }
        #call-details dl, dl.header { grid-template-columns: repeat(auto-fill, minmax(9rem, 1fr)); }
        #call-details dl { margin-top: .6rem; padding: .7rem .9rem; border-radius: .4rem; background: var(--panel); }

        .kinds { grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr)); margin: .6rem 0; }
        .kinds dt { color: var(--ink); font-size: 1rem; font-weight: 600; }
        #faults td { white-space: nowrap; }
        #faults .evidence, .skipped td { min-width: 14rem; white-space: normal; }
        .missing { color: var(--invalid); }
        .command { display: flex; align-items: center; gap: .6rem; margin-bottom: 1rem; }
        .command pre { flex: 1; }

        @media (max-width: 40rem) {
          h1 { font-size: 1.35rem; }
          .verdicts thead { display: none; }
          .verdicts tr, .verdicts td, .verdicts th { display: block; }
          .verdicts .judge > * + * { padding-top: .2rem; border-top: 0; }
          .verdicts .wide td, .verdicts .wide th { display: table-cell; }
          .verdicts .wide tr { display: table-row; }
          .verdicts .wide thead { display: table-header-group; }
        }
        """
}
