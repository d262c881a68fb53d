// The template type for facts and their queries, and the filler text that surrounds facts.
//
// A query must not contain its own answer, so query templates must not use the answer's slot.

/// The templates for one kind of fact. A person or service has at most one fact of each kind, so that a query has
/// exactly one relevant memory.
struct FactKind: Sendable {
    /// A short name, which is sometimes also used as a tag.
    var name: String
    var titles: [String]
    /// Alternative wordings of the memory. Each contains all the slots that the queries use.
    var statements: [String]
    /// Query templates that share content words with the statements.
    var queries: [String]
    /// Clauses for queries that consist mostly of stop words. Each is appended to one of `Facts.wordyOpenings`.
    var wordy: [String]

    init(_ name: String, titles: [String], statements: [String], queries: [String], wordy: [String]) {
        self.name = name
        self.titles = titles
        self.statements = statements
        self.queries = queries
        self.wordy = wordy
    }
}

enum Facts {
    /// Opening phrases for queries that consist mostly of stop words.
    static let wordyOpenings = [
        "Can you tell me, if it has ever come up,", "I would like to know, if you still have it somewhere,",
        "Do you by any chance know", "Is there anything in there that says", "Would you be so kind as to look up",
        "Could it be that you still know", "So, before I go on with this, I want to know",
        "Just out of interest, and because I can not do without it now,", "What I am after is",
        "Please say in a few words", "Let me ask you this:", "Going by all that was said so far, tell me",
        "Which of the things we once talked about says", "Hey, how was that again, I mean",
        "If I had to ask you for only one thing, it would be", "Out of everything you have been told, do you know",
    ]

    /// Filler sentences that go before or after a fact. They are not relevant to any query.
    static let asides = [
        "That took longer than it should have.", "It was a relief, honestly.", "No need to do anything about it.",
        "It came up again over breakfast.", "Everybody had an opinion about it.", "It is fine for now.",
        "That was not the plan at first.", "It had been on the list for weeks.", "Just so that it is on record.",
        "More about that another time.", "It still feels a little strange.", "Nothing else changed.",
        "There were a few jokes about it.", "It rained the whole time.", "It went better than feared.",
        "The paperwork is in the blue folder.", "Nobody expected that.", "It may change next year.",
        "A photograph of it exists somewhere.", "It was mentioned in passing.", "It is worth remembering.",
        "The neighbours noticed too.", "It sounded easier than it was.", "A second opinion would be nice.",
        "The rest of the evening was quiet.", "It will look different after the winter.",
        "Somebody made a drawing of it.",
        "It was cheaper last time.", "Everyone was tired afterwards.", "The instructions were missing.",
        "The telephone rang in the middle of it.", "It was a long story.", "The details are still open.",
        "It turned out to be a good idea.", "The radio played the whole afternoon.", "We laughed about it later.",
        "It had to be done twice.", "The receipt is somewhere.", "A friend of a friend knew about it.",
        "The window stayed open.", "It was almost forgotten.", "It gave everybody something to talk about.",
        "The light was bad.", "An old list mentioned it as well.", "It was the third attempt.",
        "Apparently that is normal.", "The cake afterwards helped.", "It needed some persuasion.",
        "There is no hurry.", "This should not be a surprise.", "That is all there is to say about it.",
    ]

    /// Prefixes that an assistant might put before a note.
    static let notePrefixes = [
        "Noted:", "For later:", "To remember:", "From today's chat:", "Learned today:", "Update:", "FYI:",
        "Note to self:",
        "Context:", "Mentioned while planning the week:",
    ]

    /// Filler turns that go between a question and its reply in a dialogue.
    static let hesitations = [
        "Hm, let me think for a moment.", "Good question.", "Wait, I have to look.", "One second, the door.",
        "Did we not settle that?", "Again? All right.", "I knew you would ask.", "Hold on.",
    ]

    static let everyday = home + social + routine
}
