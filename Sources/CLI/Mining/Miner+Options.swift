import TextFormats

/// What a run reads, and how it stores that.
extension Miner {
    /// The inputs from which text that looks like a credential is left out.
    package enum Redaction { case nothing, conversations, all }

    package struct Options {
        let tier: String
        let expiresAt: String?
        /// Nil reads every format.
        package var format: MineFormat?
        /// Nil uses the default of each format.
        package var namespace: String?
        package var messagesMin = 1
        /// Notes stay as written by default, because the filter also cuts the ids out of their links.
        package var redaction = Redaction.conversations
        /// Whether notes whose files are gone or empty are archived.
        package var prunes = false
        /// Whether the files that Git ignores below a folder are read too.
        package var includesIgnored = false
        package var isDryRun = false
        /// Whether a hook started this run, and not the user.
        package var isCapture = false
        /// Whether only `ClientText` is replaced, and no message is added.
        package var onlyCleans = false
        /// Later messages are left out.
        package var until: Instant?

        package init(tier: String, expiresAt: String?) {
            self.tier = tier
            self.expiresAt = expiresAt
        }
    }
}
