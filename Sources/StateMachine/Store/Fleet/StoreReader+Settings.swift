// Reads the fleet's settings, and checks them against what this shard holds.

extension StoreReader {
    /// Returns the next page for a shard, or nil if it is not behind this one.
    public func settings(after cursor: SettingsCursor) throws(StoreError) -> SettingsPage? {
        guard let fleet, cursor.isBehind(fleet.settingsVersion) else { return nil }
        if cursor.name == nil, let page = try changedSettings(after: cursor.version, fleet) { return page }
        var page = SettingsPage(next: cursor.name == nil ? SettingsCursor(version: fleet.settingsVersion) : cursor)
        let rest = try database.settings(after: cursor.name ?? [], fleet)
        page.after = cursor.name ?? []
        page.next.name = page.fill(with: rest) < rest.count ? page.settings.last?.name : nil
        return page
    }

    /// - Returns: Nil if the changes are no longer known.
    private func changedSettings(after version: UInt64, _ fleet: FleetState) throws(StoreError) -> SettingsPage? {
        guard try database.row(Table.settingChanges.existsSQL, [.unsigned(version + 1)], { _ in true }) != nil else {
            return nil
        }
        // A name comes at its last change, so its present value never arrives before an earlier change of another.
        let changes = try database.rows(
            "SELECT max(version), kind, key FROM setting_changes WHERE version > ?1 GROUP BY kind, key ORDER BY 1",
            [.unsigned(version)]
        ) { (version: UInt64($0.int64(0)), kind: Setting.Kind(rawValue: UInt8($0.int64(1))), key: $0.blob(2)) }
        var present: [Setting] = []
        for (_, kind, key) in changes {
            guard let kind else { return nil }
            present.append(try database.settings(kind, key: key, fleet).first ?? Setting(kind, key: key))
        }
        var page = SettingsPage(next: SettingsCursor(version: version))
        page.next.version = changes[page.fill(with: present) - 1].version
        return page
    }

    /// Returns why this cluster cannot become a further shard of a fleet, or nil if it can.
    /// - Parameter id: Nil if that fleet has not been founded yet.
    public func obstacle(toJoining id: UInt64?) throws(StoreError) -> String? {
        try database.obstacle(toEntering: id, asRoot: false, fleet)
    }

    /// Names a policy of this shard whose pattern spans shards, unless a subtree rule has the same policy.
    public func spanningPolicyProblem() throws(StoreError) -> String? {
        guard let fleet else { return nil }
        let sql = "SELECT namespace FROM standards WHERE instr(namespace, '**') ORDER BY 1"
        for name in try database.rows(sql, [], { $0.text(0) }) where fleet.owns(name) {
            guard let span = fleet.map.span(of: name),
                let policy = BoundPolicy(name: name, standard: try binding(of: name)?.memory),
                try !subtreeRules().all.contains(where: { $0.pattern == name && $0.policy == policy.rules })
            else { continue }
            let problem =
                "\(span), but the policy of its standard holds only on \(fleet.shardName). To replace the policy of "
                + "the subtree rule with it, run `mneme subtrees set \(name.quotedShellWord) --policy "
                + "\(policy.rules.json.text.quotedShellWord)`"
            // Clearing the standard needs the consent of both policies.
            guard let keeper = try ApplyContext(evaluatingOn: database).policySetter(of: name) ?? policy.owner,
                keeper != StandardRow.owner
            else { return problem }
            return problem
                + ". For another policy, the agent '\(keeper)' must set the rule and then clear the standard "
                + "(DELETE /api/v1/namespaces?namespace=\(name))"
        }
        return nil
    }
}
