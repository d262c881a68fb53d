/// Questions that no memory answers. With `min_score`, a recall should return nothing for them.
///
/// The questions are model-written, about subjects that the generator does not use.
struct Unanswerable: Sendable {
    enum Kind: String, Sendable, CaseIterable {
        /// General knowledge and instructions, like most prompts that a hook sees.
        case general
        /// A fact about the user that was never stored.
        case personal
        /// The same about a person whose name is in many memories, which makes those memories related to the question.
        case named
    }

    var kind: Kind
    var query: EvalQuery

    private static let general = """
        What is the capital of Mongolia?|How do I reverse a linked list in Rust?|Who won the Battle of Hastings?|\
        Explain how a jet engine works.|What is the boiling point of nitrogen?|Translate this sentence into Swahili.|\
        How many moons does Neptune have?|Write a regular expression that matches a postcode.|Why is the sky blue?|\
        Who composed The Magic Flute?|What is the derivative of the tangent?|How do volcanoes form?|\
        Convert 70 miles to kilometres.|What does the Higgs boson do?|Give me five synonyms for brave.|\
        When did the Roman Empire fall?|Fix the indentation of this function.|How does compound interest work?|\
        Which ocean is the deepest?|Summarize the plot of Hamlet.|Thanks, that looks good. Please continue.|\
        What is the difference between TCP and UDP?|How do bees make honey?|Is Pluto a planet?|What causes inflation?|\
        How is glass made?|Prove that there are infinitely many primes.|Who invented the printing press?|\
        How far away is the Andromeda galaxy?|What are the rules of cricket?|Centre this element with CSS.|\
        What is photosynthesis?|How tall is Mount Kilimanjaro?|Sort these numbers in descending order.|\
        What language did the Aztecs speak?|How does a vaccine train the immune system?|What is a black hole?|\
        Undo the last change and try again.|Which element has the symbol W?|How do submarines dive?
        """.split(separator: "|").map(String.init)

    /// `@` stands for a person.
    private static let personal = """
        What is @'s blood type?|Which submarine did @ serve on?|When did @ go skydiving?|\
        What is the number of @'s pilot licence?|Why was @ arrested?|Which tattoo does @ regret?|\
        How many beehives does @ keep?|What did @ pay for the telescope?|Who is @'s fencing instructor?|\
        Where does @ moor the yacht?|Which horse did @ bet on?|When did @ have jury duty?|What is @'s star sign?|\
        How did @ lose the election?|Which cryptocurrency does @ mine?|What did @ find with the metal detector?|\
        Which stamps does @ collect?|When was @ struck by lightning?|What size are @'s ice skates?|\
        Why did @ leave the monastery?|Which magic trick does @ perform?|How deep has @ been scuba diving?|\
        Who inherited @'s vineyard?|What did @ patent?|Where did @ see a tornado?|Which regiment was @ in?|\
        How much did @ win in the lottery?|What does @ feed the tarantula?|When does @'s hunting permit expire?|\
        Which meteorite did @ buy?
        """.split(separator: "|").map(String.init)

    private static let firstPerson = [
        ("@'s", "my"), ("does @", "do I"), ("has @", "have I"), ("@", "I"),
    ]
    /// The number of scopes in which each question is asked.
    private static let scopesPerQuestion = 3

    /// Asks each question in the scopes of randomly chosen answerable questions, so that both kinds face the same
    /// memories.
    static func questions(for set: LabelledSet, _ sampler: Sampler) -> [Unanswerable] {
        var draw = sampler
        var questions: [Unanswerable] = []
        let talks = set.queries.filter(\.kind.isAboutConversation)
        func add(_ kind: Kind, _ text: String, beside other: EvalQuery) {
            let query = EvalQuery(kind: other.kind, text: text, namespace: other.namespace, relevant: [])
            questions.append(Unanswerable(kind: kind, query: query))
        }
        for _ in 0..<scopesPerQuestion where !set.queries.isEmpty {
            for text in draw.split.part(of: general) { add(.general, text, beside: draw.any(of: set.queries)) }
            for text in draw.split.part(of: personal) {
                add(
                    .personal, firstPerson.reduce(text) { $0.replacing($1.0, with: $1.1) },
                    beside: draw.any(of: set.queries))
            }
        }
        for text in draw.split.part(of: personal) where !talks.isEmpty {
            // The namespace of a conversation ends with the name of a speaker.
            let talk = draw.any(of: talks)
            let name = talk.namespace?.split(separator: "-").last ?? ""
            add(.named, text.replacing("@", with: name.prefix(1).uppercased() + name.dropFirst()), beside: talk)
        }
        return questions
    }
}
