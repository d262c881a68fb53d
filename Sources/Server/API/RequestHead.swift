// The limit on combining marks, for the parts of a request that precede its body.

import APICodec
import HTTPServer
import JSON
import Operations

extension APIRequest {
    /// An error message if the path, the query or a header has too many combining marks in a row. Check it before
    /// routing, which hashes the path.
    var marksProblem: String? {
        func problem(in text: String, named name: @autoclosure () -> String) -> String? {
            guard text.utf8.count >= CombiningMarks.runBytesMin else { return nil }
            return CombiningMarks.problem(in: .string(PercentEncoding.formDecoded(text.utf8)), named: name())
        }
        for field in headers.fields {
            let found = problem(in: field.value, named: "the header \(Validation.shortened(field.name))")
            if let found { return found }
        }
        return problem(in: path, named: "the path") ?? problem(in: rawQuery ?? "", named: "the query")
    }
}
