import Operations

/// The `ai_memory_` metric families that v0.6.3 dashboards read.
///
/// As in v0.6.3, a labelled family appears only once it has a sample. Values that Mneme does not measure are never
/// estimated: the family is omitted or stays at zero.
enum CompatibleMetrics {
    /// - Parameter counts: Nil omits those gauges.
    static func write(counts: (memories: Int, subscriptions: Int)?, _ status: NodeStatus, to text: inout PrometheusText)
    {
        func metric(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: Int?) {
            if let value { text.metric("ai_memory_" + name, kind, help, value) }
        }
        let webhooks = status.webhookAttempts
        metric("contradiction_detected_total", .counter, "Contradictions confirmed.", 0)
        metric("curator_cycles_total", .counter, "Curator cycles completed.", 0)
        metric("hnsw_size", .gauge, "Vectors in the index.", status.vectors?.vectors ?? 0)
        metric("memories", .gauge, "Memories stored, expired ones included.", counts?.memories)
        metric("subscriptions_active", .gauge, "Active subscriptions.", counts?.subscriptions)
        metric("webhook_dispatched_total", .counter, "Webhooks dispatched.", Int(clamping: webhooks.sent))
        metric("webhook_failed_total", .counter, "Webhooks failed.", Int(clamping: webhooks.failed))
    }
}
