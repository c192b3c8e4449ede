using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Requests;

/// <summary>A row of <see cref="RequestRules"/>. Its functions take only requests of its type.</summary>
/// <param name="Type">The type of the request.</param>
/// <param name="Needs">R16: who may send it.</param>
/// <param name="IsServedWhileClosed">Whether a closed key space serves it to clients.</param>
/// <param name="Refusal">The reply that refuses it; null if it then gets no reply.</param>
/// <param name="Cluster">R12: the cluster that it is meant for; empty if any.</param>
/// <param name="Action">What it does, as a verb phrase for denials and audit events.</param>
internal sealed record RequestRule(
    Type Type, Func<IClientMessage, Requirement> Needs, Func<IClientMessage, bool> IsServedWhileClosed,
    Func<IClientMessage, RequestRefusal, ClusterView?, IClientMessage?> Refusal, Func<IClientMessage, Guid> Cluster,
    Func<IClientMessage, string> Action)
{
    public static RequestRule For<T>(
        Func<T, Requirement> needs, Func<T, bool> servedWhileClosed,
        Func<T, RequestRefusal, ClusterView?, IClientMessage?>? refusal, Func<T, Guid>? cluster = null,
        Func<T, string>? action = null)
        where T : IClientMessage => new(
        typeof(T), r => needs((T)r), r => servedWhileClosed((T)r), (r, why, view) => refusal?.Invoke((T)r, why, view),
        r => cluster?.Invoke((T)r) ?? Guid.Empty, r => action?.Invoke((T)r) ?? "send this request");
}
