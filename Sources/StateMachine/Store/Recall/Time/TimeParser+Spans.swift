/// Parses day ranges that name the month only once: *between 3 and 9 May*, *from May 3rd to 9th, 2023*, *3–9 May*.
extension TimeParser {
    /// The words that can connect the two ends of a range.
    static let spanWords: Set<String> = ["and", "to", "until", "till", "through"]

    func daySpan(at position: Int) -> TimeMention? {
        let isMonthFirst = self[position].number == nil
        guard !isMonthFirst || self[position].month != nil, let first = day(at: isMonthFirst ? position + 1 : position),
            let lastPosition = secondDay(after: first.end, ofSpanAt: position), let last = day(at: lastPosition),
            first.number < last.number
        else { return nil }
        // In *May 3 to 9 June* the second day has its own month, so this form does not apply.
        if isMonthFirst, self[last.end].month != nil || self[last.end].word == "of" { return nil }
        // Dropping the first day and the connector leaves an ordinary date, which `namedDate` can parse.
        let lead = tokens[max(0, position - 1)..<(isMonthFirst ? position + 1 : position)]
        var rest = Array(tokens[lastPosition...].prefix(5))
        rest[0].joiner = nil
        let start = position > 0 ? 1 : 0
        guard var mention = TimeParser(lead + rest, today: today).namedDate(at: start) else { return nil }
        mention.days = (mention.days.lowerBound - (last.number - first.number))...mention.days.upperBound
        mention.tokens = position..<(lastPosition + mention.tokens.upperBound - lead.count)
        return mention
    }

    /// Parses a day of the month, and returns it with the position after it and after any ordinal suffix.
    private func day(at position: Int) -> (number: Int, end: Int)? {
        guard let number = self[position].number, self[position].digits <= 2, (1...31).contains(number) else {
            return nil
        }
        let isOrdinal = self[position + 1].joiner == 0 && ["st", "nd", "rd", "th"].contains(self[position + 1].word)
        return (number, position + (isOrdinal ? 2 : 1))
    }

    private func secondDay(after end: Int, ofSpanAt start: Int) -> Int? {
        let next = self[end]
        // An en dash, or a hyphen between spaces, leaves a gap of three bytes between the tokens.
        let isWideGap = next.bytes.lowerBound - self[end - 1].bytes.upperBound == 3 && !next.followsStop
        if next.number != nil { return next.joiner == UInt8(ascii: "-") || isWideGap ? end : nil }
        let lead = self[self[start - 1].word == "the" ? start - 2 : start - 1].word
        // *On 3 and 9 May* means two separate days, not a range.
        guard Self.spanWords.contains(next.word), next.word != "and" || lead == "between" else { return nil }
        return self[end + 1].word == "the" ? end + 2 : end + 1
    }
}
