/// The OpenAPI descriptions of the record routes.
enum RecordDescriptions {
    private static let space = Shape.texts.described("One or more labels. A label is any text that is not empty.")
    private static let prefix = Shape.texts.described("Instead of space: this space and all below it.")
    private static let pattern = Shape.list(.text.orNull).described("Labels, of which null matches any one.")
    private static let version = Shape.count.described("Rises with every put in the store, and stays below 2^53.")
    private static let value = Shape.anything.described("Any JSON. It is returned as it was sent.")
    private static let bytes = Shape.text.described("Instead of value: any bytes, in base64.")
    private static let vector = Shape.anything.described(
        "Up to 4096 numbers: a list, or base64 of little-endian 32-bit floats.")
    private static let cursor = Shape.text.orNull.described("If not null, repeat the request with it and no offset.")

    static let record = Shape.object([
        "space": space, "key": .text, "value?": value, "bytes?": bytes, "text?": .text.orNull,
        "size?": .count.described("With values false: the size of the value in bytes."), "version": version,
        "created_at": .time, "updated_at": .time, "expires_at": .time.orNull, "ttl_secs": .number.orNull,
        "score?": .number.described("With a query: how well the text matches, from 0 to 1. With a vector: the cosine."),
        "vectors?": .list(.list(.number)).described("With with_vectors, if the record has any."),
    ]).named("Record")

    private static let step = Shape.object([
        "op": .choice(["put", "delete", "delete_prefix", "append", "pop", "check"]), "space?": space, "key?": .text,
        "prefix?": prefix, "key_prefix?": .text, "value?": value, "bytes?": bytes,
        "text?": .text.described("The text by which a query finds the record."), "ttl_secs?": .number,
        "vector?": vector, "vectors?": .list(vector).described("Instead of vector. The nearest one gives the score."),
        "if_version?": version, "if_absent?": .flag,
        "or_skip?": .flag.described("Skip this step if its condition fails, instead of refusing the write."),
    ]).named("RecordStep")

    private static let result = Shape.object([
        "key?": .text, "version?": version, "deleted?": .count, "record?": record.orNull, "skipped?": .flag,
    ]).named("RecordStepResult")

    private static let read = Shape.object([
        "space?": space, "key?": .text, "prefix?": prefix, "key_prefix?": .text,
        "key_from?": .text.described("Inclusive."), "key_before?": .text.described("Exclusive."),
        "order?": .choice(["key", "version"]), "descending?": .flag,
        "filter?": .anyObject.described("Conditions on the value."), "limit?": .count, "offset?": .count,
        "cursor?": .text, "renew?": .flag.described("Restart the time to live of the returned records."),
        "values?": .flag.described("False omits value, bytes and text."),
        "query?": .text.described("Returns the records that have a text, best match first."),
        "vector?": vector, "with_vectors?": .flag.described("Return the records' own vectors."),
    ]).named("RecordRead")

    private static let page = Shape.object([
        "records": .list(record), "cursor": cursor,
        "mode?": .choice(["hybrid", "keyword"]).described("With a query: keyword if only words were compared."),
        "pending_vectors?": .count.described("In hybrid mode: the number of records scored by words only."),
    ])

    static let all: [RouteDescription] = [
        RouteDescription(
            "POST /api/v2/write", "writeRecords", "Put, delete, append and pop records, all or none",
            body: ["steps": .list(step)],
            responses: [
                200: ["results": .list(result)],
                409: [
                    "error": .text, "code?": .choice(["conflict"]), "step?": .count, "current_version?": .count.orNull,
                    "lease?": .text,
                ],
            ]),
        RouteDescription(
            "POST /api/v2/read", "readRecords", "Read records by key, range, filter, query or vector, all on one state",
            body: ["reads": .list(read)],
            responses: [200: ["results": .list(page)]]),
        RouteDescription(
            "POST /api/v2/spaces", "listSpaces", "List the spaces that have records",
            body: [
                "prefix?": pattern, "suffix?": pattern, "depth?": .count.described("Cut spaces to this many labels."),
                "limit?": .count, "offset?": .count, "cursor?": .text, "counts?": .flag,
            ],
            responses: [200: ["spaces": .list(["space": space, "count?": .count]), "cursor": cursor]]),
    ]
}
