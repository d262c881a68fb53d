/// The preset LZ4 dictionary for small commands: common English words and the framing bytes of typical commands.
///
/// Stored entries refer to these bytes by offset, so they must never change. A different dictionary needs a new codec
/// and feature level. The content affects only the compression ratio: any command can be stored.
///
/// A short command has little repetition of its own. A language model listed most of the words, and other languages do
/// not benefit. A dictionary trained per cluster would fit better, but every reader of a log would need it first, and
/// it would retain fragments of deleted memories.
enum EntryDictionary {
    /// Builds below this feature level cannot read an entry that refers to the dictionary.
    static let featureLevel: UInt16 = 7

    static let bytes: [UInt8] = Array(words.utf8) + framing.unicodeScalars.map { UInt8($0.value) }

    /// Each scalar is one byte.
    private static let framing = """
        . https://github.com/ https://www. http://localhost: User: Assistant: \
        \u{6}claude#2028-\u{4}user#2027-\u{6}import#2029-\u{3}cli#2030-\
        {"agent_id":"ai:claude-code@host:pid-","scope":"private"}","scope":"team"}\
        \0\0\0\0\0\0\u{1}\0\0\0\0\u{10}\u{1}$\0\0\0\0\0\0\0\0\0\u{10}\u{1}$\u{2}\u{6}global\u{1}\u{6}global\
        \0\n\0\0\0\0\0\0\u{F0}?\u{3}api#2026-+00:00\u{1}#2027-\
        +00:00\0!{"agent_id":"+00:00%{"agent_id":"anonymous:req-"}\u{16}anonymous:req-
        """
}
