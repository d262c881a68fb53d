// Decides who may name a namespace as a parent, which makes its standard visible, and records that they did.

extension ApplyContext {
    /// Whether the key of the command may make this namespace a parent.
    func mayInherit(from parent: String) -> Bool {
        guard meta.has(.mergeAndAuthFixes), let readable = entry.auth.namespaces else { return true }
        return readable.contains(parent) || parent.hasSameBytes(as: StandardRow.everyNamespace)
    }

    /// Checks that the key may name this parent. Repeating the current parent is always allowed, so that a setup script
    /// can run again.
    func denialReason(forParent parent: String, of namespace: String) throws(StoreError) -> String? {
        guard !mayInherit(from: parent), try !(standard(of: namespace)?.parent).hasSameBytes(as: parent) else {
            return nil
        }
        return entry.auth.permit?.denialReason(for: .read, in: parent)
    }

    /// - Parameter parent: nil removes the record.
    func recordNamedParent(_ parent: String?, of namespace: String) throws(StoreError) {
        guard meta.has(.mergeAndAuthFixes) else { return }
        let old = try row("SELECT parent FROM named_parents WHERE namespace = ?1", [.text(namespace)]) { $0.text(0) }
        if let old { try remove(.namedParents, key: [.text(namespace), .text(old)]) }
        if let parent { try insert(.namedParents, [.text(namespace), .text(parent)]) }
    }
}
