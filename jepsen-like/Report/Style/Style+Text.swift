/// The responsive styles for text, tables and controls, which both kinds of page share.
///
/// No fixed width may exceed a phone's screen.
extension Style {
    static let text = """
        * { box-sizing: border-box; }
        [hidden] { display: none !important; }
        body {
          margin: 0 auto; max-width: 76rem; padding: 0 1rem 4rem; background: var(--paper); color: var(--ink);
          font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere;
        }
        h1 { margin: .3rem 0; font-size: 1.7rem; line-height: 1.25; }
        h2 { margin: 2.8rem 0 .6rem; font-size: 1.3rem; }
        h3 { margin: 1rem 0 .3rem; font-size: 1rem; }
        p { margin: .4rem 0; }
        a { color: var(--link); }
        ul { margin: .3rem 0; padding: 0; list-style: none; }
        dl, dd { margin: 0; }
        dt { color: var(--quiet); font-size: .85rem; }
        pre, code { font: .85rem/1.5 ui-monospace, monospace; }
        pre {
          margin: .4rem 0; padding: .7rem .9rem; border-radius: .4rem; background: var(--panel);
          white-space: pre-wrap; max-height: 30rem; overflow: auto;
        }
        /* A text of the run may switch the direction of writing; that must end with the text. */
        td, dd, code, pre, summary { unicode-bidi: isolate; }
        :focus-visible { outline: 3px solid var(--link); outline-offset: 2px; }
        .quiet, .hint, figcaption p { color: var(--quiet); }
        /* Tables that are too wide move sideways, instead of breaking words into letters. */
        .scroll { overflow-x: auto; overflow-wrap: break-word; }
        .scroll thead th { white-space: nowrap; }
        .scroll td > * { max-width: 24rem; }
        .scroll code { display: inline-block; }
        .problem, #script-error {
          padding: .7rem 1rem; border-left: .3rem solid var(--invalid); background: var(--panel); white-space: pre-line;
        }

        table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
        th, td { padding: .35rem .9rem .35rem 0; text-align: left; vertical-align: top; }
        thead th, thead td { border-bottom: 1px solid var(--line); }
        thead th { color: var(--quiet); font-size: .85rem; font-weight: 500; }
        tbody tr + tr > * { border-top: 1px solid var(--line); }

        button, select, input { font: inherit; color: inherit; }
        button:not(.term), input[type=search] {
          padding: .35rem .8rem; border: 1px solid var(--line); border-radius: .4rem; background: var(--panel);
        }
        button { cursor: pointer; }
        button:not(.term):hover { border-color: var(--quiet); }
        summary { cursor: pointer; }

        .badge {
          display: inline-block; padding: .1rem .6rem; border: 2px solid currentColor; border-radius: .4rem;
          font-size: .9rem; font-weight: 650; white-space: nowrap;
        }
        .badge.valid { color: var(--valid); }
        .badge.unknown { color: var(--doubtful); }
        .badge.invalid { color: var(--invalid); }
        h1 .badge { font-size: 1.2rem; vertical-align: .12em; }

        .term {
          padding: 0; border: 0; border-bottom: 1px dotted currentColor; background: none;
          line-height: 1.2; cursor: help;
        }
        .note {
          max-width: min(26rem, 90vw); padding: .9rem 1.1rem; border: 1px solid var(--quiet); border-radius: .5rem;
          background: var(--paper); color: var(--ink); box-shadow: 0 .4rem 1.6rem rgb(0 0 0 / .25);
        }
        .note strong { display: block; }
        /* Beside its word where the browser can, in the middle of the window elsewhere. */
        @supports (position-area: bottom) {
          .note { inset: auto; margin: .3rem 0; position-area: bottom span-right; position-try-fallbacks: flip-block,
            flip-inline, flip-block flip-inline; }
        }
        """
}
