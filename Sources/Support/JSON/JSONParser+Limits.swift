// Refuses a document before its values are built. A value takes about twenty times the memory of the text `0,`.

extension JSONValue {
    /// How many items the parser builds at most, in one array or object and in all. A member of an object counts four
    /// times in the total, because it takes that much more memory. The contents of a verbatim member do not count.
    package struct ElementLimits: Sendable {
        package var perContainer: Int
        package var total: Int

        package static let none = ElementLimits(perContainer: .max, total: .max)

        package init(perContainer: Int, total: Int) {
            self.perContainer = perContainer
            self.total = total
        }
    }

    /// Why a document was not parsed. `JSONError` has no such case, because programs switch over its kinds.
    package enum LimitedParseError: Error {
        case syntax(JSONError)
        /// - Parameter key: The innermost member that holds the array or object, if any.
        case containerTooLong(key: String?)
        case tooManyElements
    }

    /// Parses exactly one document, and stops at the first element beyond the limits.
    package static func parse(
        _ bytes: [UInt8], verbatim: Verbatim?, within limits: ElementLimits
    ) throws(LimitedParseError) -> JSONValue {
        let result: Result<JSONValue, LimitedParseError> = bytes.withUnsafeBufferPointer { buffer in
            var parser = JSONParser(buffer: buffer, depthMax: 128)
            parser.verbatim = verbatim
            parser.limits = limits
            do throws(JSONParser.Failure) { return .success(try parser.document()) } catch {
                return .failure(parser.exceededLimit ?? .syntax(parser.located(error)))
            }
        }
        return try result.get()
    }
}
