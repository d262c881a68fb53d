import BackupFormat
import HTTPServer
import Operations

/// The backup download route. Its response is byte for byte the file that `mneme backup` saves.
enum BackupRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/cluster/v1/backup", .admin, backup, id: "getBackup", tag: .cluster,
            summary: "Download a point-in-time backup, as a tar archive for mneme restore", responses: [200: .bytes],
            responseType: "application/octet-stream")
    ]

    private static func backup(_ call: RouteCall) async throws -> APIResponse {
        let copy = try await call.admin.backup(call.caller)
        let frame = BackupFrame(copy.manifest)
        let headers = [
            ("content-type", "application/octet-stream"),
            ("x-mneme-applied-index", "\(copy.manifest.index)"),
        ]
        var response = APIResponse(status: 200, headers: APIHeaders(headers), body: frame.head)
        response.stream = { body in
            var offset = 0
            while offset < copy.manifest.stateBytes {
                let chunk = try await call.admin.chunk(of: copy, atBytes: offset, call.caller)
                try await body.write(chunk)
                offset += chunk.count
            }
            try await body.write(frame.tail)
        }
        return response
    }
}
