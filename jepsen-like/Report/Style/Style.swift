/// The style sheets of the pages, assembled from their parts, and the semantic colours.
///
/// No font or image is loaded. Colour alone never carries a meaning; there is always a word, a symbol or a pattern too.
enum Style {
    static let report = [colours, text, figures].joined(separator: "\n")
    static let index = [colours, text, runs].joined(separator: "\n")

    /// The number of colours for kinds of faults. Further kinds reuse them.
    static let faultColourCount = 8

    /// Outcomes are blue, orange and violet, which readers with red-green colour blindness can distinguish.
    static let colours = """
        :root {
          --paper: #ffffff; --panel: #f4f5f7; --ink: #1b1f24; --quiet: #5c6570; --line: #dfe3e8; --link: #0a58ca;
          --ok: #2f7fc1; --failed: #c96a00; --unknown: #9a35b8; --mark: #d0021b;
          --valid: #18703a; --doubtful: #8a5a00; --invalid: #b3261e;
          --leader: #31708f; --follower: #e4e8ec;
          --fault-colours: \(faultColourCount);
          --fault-0: #b3475d; --fault-1: #3d8b6e; --fault-2: #a88413; --fault-3: #5b64c4;
          --fault-4: #c06a34; --fault-5: #4a8fa3; --fault-6: #8a5a9e; --fault-7: #6d7a3a;
        }
        @media (prefers-color-scheme: dark) {
          :root {
            --paper: #14171b; --panel: #1e2329; --ink: #e7eaee; --quiet: #a0a9b4; --line: #323941; --link: #86b7fe;
            --ok: #5aa9e6; --failed: #f0a04b; --unknown: #d58af0; --mark: #ff6b6b;
            --valid: #6fd08c; --doubtful: #f2c14e; --invalid: #ff8a80;
            --leader: #7cc0de; --follower: #2b323a;
            --fault-0: #e08a9b; --fault-1: #74c3a5; --fault-2: #d9b84a; --fault-3: #9aa2f0;
            --fault-4: #eba176; --fault-5: #86c5d6; --fault-6: #c79bdb; --fault-7: #b0bf72;
          }
        }
        """
}
