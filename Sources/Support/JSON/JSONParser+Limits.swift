// Refuses a document before its values are built. A value takes about twenty times the memory of the text `0,`.

extension JSONValue {
    /// How many array elements the parser builds at most. Members that are kept verbatim do not count.
    package struct ElementLimits: Sendable {
        package var perArray: Int
        package var total: Int

        package static let none = ElementLimits(perArray: .max, total: .max)

        package init(perArray: Int, total: Int) {
            self.perArray = perArray
            self.total = total
        }
    }

    /// Why a document was not parsed. `JSONError` has no such case, because programs switch over its kinds.
    package enum LimitedParseError: Error {
        case syntax(JSONError)
        /// - Parameter key: The innermost member that holds the array, if any.
        case arrayTooLong(key: String?)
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
