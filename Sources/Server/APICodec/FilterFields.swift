// Reads the `filter` on metadata from a query string or a body.

import JSON
import Operations

extension QueryParameters {
    public func filter() throws(APIFailure) -> ValueFilter? {
        guard let text = try text("filter") else { return nil }
        return try ValueFilter(sent: .string(text))
    }
}

extension BodyFields {
    public func filter() throws(APIFailure) -> ValueFilter? {
        guard let value = present("filter") else { return nil }
        return try ValueFilter(sent: value)
    }
}

extension ValueFilter {
    /// Parses an object, or a string that holds one as JSON text. Its numbers are rounded as those of metadata are.
    fileprivate init(sent: JSONValue) throws(APIFailure) {
        var value = sent
        if let text = sent.stringValue {
            do { value = try JSONValue.parse(text) } catch {
                throw .badRequest(#"filter must be a JSON object, such as {"user": "ann"}: \#(error)"#)
            }
        }
        do { try self.init(value) } catch { throw .badRequest(error.message) }
    }
}
