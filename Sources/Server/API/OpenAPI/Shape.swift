import APICodec
import JSON

/// A compact notation for JSON Schema.
///
/// A dictionary literal describes an object. A key that ends in `?` is an optional field.
struct Shape: Sendable, ExpressibleByDictionaryLiteral {
    private var keywords = JSONObject()
    /// A named shape is defined once under `components`, and becomes a type with that name in generated clients.
    private var name: String?
    /// The definitions of the named shapes nested in this one.
    private var parts: [String: JSONValue] = [:]
    private(set) var members: [(name: String, isRequired: Bool, shape: Shape)] = []

    private init(keywords: JSONValue, of inner: [Shape] = []) {
        self.keywords = keywords.objectValue ?? JSONObject()
        for shape in inner { parts.merge(shape.definitions) { first, _ in first } }
    }

    private init(members: [(name: String, isRequired: Bool, shape: Shape)]) {
        let properties = JSONObject(members.map { ($0.name, $0.shape.json) })
        self.init(keywords: ["properties": .object(properties), "type": "object"], of: members.map(\.shape))
        let required = members.filter(\.isRequired).map(\.name)
        if !required.isEmpty { keywords["required"] = .strings(required) }
        self.members = members
    }

    init(dictionaryLiteral elements: (String, Shape)...) {
        self.init(
            members: elements.map { key, shape in
                key.hasSuffix("?") ? (String(key.dropLast()), false, shape) : (key, true, shape)
            })
    }

    /// The names of an object's fields, in the order of their declaration.
    var names: [String] { members.map(\.name) }

    var json: JSONValue { name.map { Self.reference($0).json } ?? .object(keywords) }

    var definitions: [String: JSONValue] {
        guard let name else { return parts }
        return parts.merging([name: .object(keywords)]) { _, own in own }
    }

    // MARK: Constructors

    static let text = Shape(keywords: ["type": "string"])
    static let texts = list(text)
    static let time = Shape(keywords: ["format": "date-time", "type": "string"])
    static let integer = Shape(keywords: ["format": "int64", "type": "integer"])
    static let count = Shape(keywords: ["format": "int64", "minimum": 0, "type": "integer"])
    static let number = Shape(keywords: ["type": "number"])
    static let flag = Shape(keywords: ["type": "boolean"])
    static let bytes = Shape(keywords: ["format": "binary", "type": "string"])
    static let anything = Shape(keywords: [:])
    static let anyObject = Shape(keywords: ["additionalProperties": true, "type": "object"])

    static func choice(_ values: [String]) -> Shape { Shape(keywords: ["enum": .strings(values), "type": "string"]) }
    static func list(_ item: Shape) -> Shape { Shape(keywords: ["items": item.json, "type": "array"], of: [item]) }
    static func map(_ value: Shape) -> Shape {
        Shape(keywords: ["additionalProperties": value.json, "type": "object"], of: [value])
    }
    static func either(_ shapes: Shape...) -> Shape {
        Shape(keywords: ["anyOf": .array(shapes.map(\.json))], of: shapes)
    }
    /// Refers to a named shape. Needed for recursive shapes.
    static func reference(_ name: String) -> Shape {
        Shape(keywords: ["$ref": .string("#/components/schemas/\(name)")])
    }

    // MARK: Modifiers

    func named(_ name: String) -> Shape {
        var shape = self
        shape.name = name
        return shape
    }

    /// Returns this object with the fields of `more` added. They replace existing fields with the same name.
    func adding(_ more: Shape) -> Shape {
        Shape(members: members.filter { own in !more.members.contains { $0.name == own.name } } + more.members)
    }

    var orNull: Shape {
        guard name == nil, let type = keywords["type"], keywords["enum"] == nil, members.isEmpty else {
            return .either(self, Shape(keywords: ["type": "null"]))
        }
        return with("type", [type, "null"])
    }

    func described(_ text: String) -> Shape { with("description", .string(text)) }
    func range(_ bounds: ClosedRange<Int>) -> Shape {
        with("minimum", .count(bounds.lowerBound)).with("maximum", .count(bounds.upperBound))
    }

    private func with(_ keyword: String, _ value: JSONValue) -> Shape {
        var shape = name == nil ? self : Shape(keywords: json, of: [self])
        shape.keywords[keyword] = value
        return shape
    }
}
