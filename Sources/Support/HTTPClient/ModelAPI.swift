// The address and the key of an OpenAI-compatible API, which serves embeddings or chat.

import Foundation

/// Why the address or the key of a model's API is unusable. It quotes neither, because both may hold a secret.
package struct ModelAPIError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}

/// The base URL of an OpenAI-compatible API, such as `http://127.0.0.1:11434/v1`.
package struct ModelAPIURL: Hashable, Sendable, CustomStringConvertible {
    package static let bytesMax = 1_024

    private static let operations = ["/embeddings", "/chat/completions"]

    /// The server, without the path.
    package let endpoint: Endpoint
    private let path: String

    /// Parses a base URL, or the URL of one of its operations. A URL without a path stands for `/v1`.
    package init(_ text: String) throws(ModelAPIError) {
        let text = text.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !text.contains("?"), !text.contains("#"), !text.contains("@") else {
            throw ModelAPIError(
                "the URL must not contain a user name, a password, a query or a fragment; "
                    + (Self.azureAdvice(for: text) ?? "give a key in the environment")
            )
        }
        guard ["http://", "https://"].contains(where: text.lowercased().hasPrefix), text.utf8.count <= Self.bytesMax
        else {
            throw ModelAPIError(
                "the URL must begin with http:// or https:// and have at most \(Self.bytesMax) bytes, such as "
                    + "http://127.0.0.1:11434/v1")
        }
        let slash = text.indices.filter { text[$0] == "/" }.dropFirst(2).first ?? text.endIndex
        do { endpoint = try Endpoint(parsing: text[..<slash].lowercased()) } catch {
            throw ModelAPIError("the URL has no valid host and port; write it like http://127.0.0.1:11434/v1")
        }
        let given = text[slash...].split(separator: "/").map { "/" + $0 }.joined()
        guard given.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            throw ModelAPIError("the URL's path contains characters that must be percent-encoded")
        }
        let operation = Self.operations.first(where: given.hasSuffix)
        path = given.isEmpty ? "/v1" : String(given.dropLast(operation?.count ?? 0))
    }

    /// Names the OpenAI-compatible API of Azure, if `url` looks like one of its versioned API.
    package static func azureAdvice(for url: String) -> String? {
        guard url.contains("api-version=") || url.contains("/openai/deployments/") else { return nil }
        return
            "for Azure OpenAI, use https://RESOURCE.openai.azure.com/openai/v1, with the deployment as the model's name"
    }

    /// The URL in a form that parses to the same value.
    package var description: String {
        let isAmbiguous = path.isEmpty || Self.operations.contains(where: path.hasSuffix)
        let scheme = endpoint.trust == nil ? "http://" : "https://"
        return scheme + endpoint.hostHeader + path + (isAmbiguous ? "/embeddings" : "")
    }

    package var isLoopback: Bool { endpoint.isLoopback }

    /// Returns the request that posts JSON to an operation, such as `embeddings`.
    package func request(_ operation: String, key: ModelAPIKey?, userAgent: String, body: [UInt8]) -> HTTPRequest {
        let authorization = key.map { [("Authorization", $0.authorization)] } ?? []
        return HTTPRequest(
            method: "POST", target: path + "/" + operation, host: endpoint.hostHeader,
            headers: [("Content-Type", "application/json"), ("User-Agent", userAgent)] + authorization, body: body)
    }
}

/// The key of a model's API, or of a shared index.
package struct ModelAPIKey: Sendable, CustomStringConvertible {
    private static let bytesMax = 8_192

    private let secret: String

    /// Reads the key from the environment variable, or else from the file that `VARIABLE_FILE` names.
    /// - Returns: nil if neither variable is set.
    package init?(variable: String, in environment: [String: String]) throws(ModelAPIError) {
        var text = environment[variable, default: ""]
        var source = variable
        if text.isEmpty {
            guard let path = environment[variable + "_FILE"], !path.isEmpty else { return nil }
            source = "the file in \(variable)_FILE"
            // The system's error is left out, because it quotes the path, which may be a misplaced key.
            guard let bytes = try? FileHandle(forReadingAtPath: path)?.read(upToCount: Self.bytesMax + 1) else {
                throw ModelAPIError("\(source) is missing, empty or unreadable; check its path and permissions")
            }
            guard let decoded = KeyText.decoded(bytes) else {
                throw ModelAPIError("\(source), \(path), is \(KeyText.notUTF8)")
            }
            text = decoded
        }
        secret = text.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !secret.isEmpty, text.utf8.count <= Self.bytesMax, secret.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
        else { throw ModelAPIError("\(source) must hold only the key: one word of printable ASCII characters") }
    }

    package var description: String { "[key]" }
    /// The value of the header `Authorization`.
    package var authorization: String { "Bearer " + secret }

    /// Replaces each word that contains the key's beginning or end. Servers quote a wrong key, whole or abbreviated.
    package func redacting(_ text: String) -> String {
        let ends = [String(secret.prefix(6)), String(secret.suffix(4))]
        return text.split(separator: " ").map { word in ends.contains { word.contains($0) } ? description : String(word)
        }
        .joined(separator: " ")
    }
}

extension HTTPResponse {
    /// The delay that `Retry-After` requests, as a number of seconds or as a date.
    package var retryDelaySeconds: Double? {
        guard let value = header("retry-after") else { return nil }
        let delay = Double(value) ?? HTTPDate.seconds(value).map { Double($0) - Date().timeIntervalSince1970 }
        return delay.flatMap { $0.isFinite ? max(0, $0) : nil }
    }
}
