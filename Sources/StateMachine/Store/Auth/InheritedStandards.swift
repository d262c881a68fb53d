/// Lets a key see the standards (the memories that hold instructions and policies) that its namespaces inherit, even in
/// namespaces that it may not read, because those standards apply to its work.
///
/// A parent's standard is visible in this way only if one of the parent's administrators named it as the parent. A
/// parent that was derived from a dash in the name, or that came from an import, may belong to another team.
extension StoreReader {
    /// Filters namespaces to those whose standard the key may see.
    public func withVisibleStandard(_ names: [String]) throws(StoreError) -> [String] {
        var visible: [String] = []
        for name in names where try canSeeStandard(of: name) { visible.append(name) }
        return visible
    }

    func canSeeStandard(of namespace: String) throws(StoreError) -> Bool {
        guard let namespaces, !namespaces.contains(namespace) else { return true }
        for granted in namespaces.names {
            if try fullChain(of: granted).contains(where: { $0.hasSameBytes(as: namespace) }) { return true }
        }
        return false
    }

    /// - Returns: nil if there is no parent, or the key may neither read it nor inherit from it.
    func visibleParent(of namespace: String) throws(StoreError) -> String? {
        guard let binding = try binding(of: namespace, withMemory: false), let parent = binding.parent else {
            return nil
        }
        let isOpen = canRead(parent) || parent.hasSameBytes(as: StandardRow.everyNamespace)
        return isOpen || binding.isParentNamed ? parent : nil
    }

    /// The namespaces with a visible standard that this change may have altered.
    public func standards(affectedBy change: Change) throws(StoreError) -> [String] {
        var affected: [String] = []
        if change.kind == .standardSet || change.kind == .standardCleared {
            affected = [change.id]
        } else if change.kind == .stored {
            let sql = "SELECT namespace FROM standards WHERE standard_id = ?1"
            affected = try database.rows(sql, [.text(change.id)]) { $0.text(0) }
        }
        return try withVisibleStandard(affected)
    }
}
