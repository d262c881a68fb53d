import ClusterTools
import JSON
import Testing

/// Taking the records out of an export gives the same parts wherever the pieces end.
@Suite struct ExportSplitterTests {
    @Test(arguments: [1, 2, 7, 1_000])
    func `only the list of records at the top is taken out`(size: Int) throws {
        let decoy: JSONValue = ["records": [1, [2]], "text": #""records":[\"#]
        let records: [JSONValue] = [["key": #"],\"{"#, "space": ["a", "b"]], decoy, [:]]
        let export: JSONValue = ["memories": [decoy], #"my "records"#: [3], "records": .array(records), "z": [4]]
        for text in [
            export.text, export.text.replacing(",{", with: " ,\r\n {").replacing(#"s":[{"#, with: "s\" :\n[ {"),
        ] {
            let bytes = Array(text.utf8)
            var (splitter, found) = (ExportSplitter(), [[UInt8]]())
            for start in stride(from: 0, to: bytes.count, by: size) {
                found += splitter.consume(Array(bytes[start...].prefix(size)))
            }
            #expect(try found.map { try JSONValue.parse($0) } == records)
            var rest = export.objectValue ?? JSONObject()
            rest["records"] = []
            #expect(try JSONValue.parse(splitter.rest) == .object(rest))
            #expect(splitter.rest.count { $0 == 0x0a } == bytes.count { $0 == 0x0a })
        }
    }
}
