using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Messages and facts in a form that fits a line of a trace.</summary>
internal static class Words
{
    public static string Of(object? detail) => detail switch
    {
        null => "",
        Append m => $"Append e{m.Epoch} {Of(m.Batch)} committed {m.Committed}",
        Entries m => $"Entries e{m.Epoch} #{m.Id} {string.Join(' ', m.Batches.Select(Of))}",
        StatePage { Id: StateTransfer.EndId } m => $"StatePage e{m.Epoch} has it ended?",
        FetchState { Taken: { } taken } m => $"FetchState e{m.Epoch} it has taken {taken} bytes",
        FetchState { Id: StateTransfer.EndId } m => $"FetchState e{m.Epoch} it has ended",
        FetchState m => $"FetchState e{m.Epoch} #{m.Id} at {m.At}{(m.After is null ? "" : ", what follows")}",
        StatePage m => $"StatePage e{m.Epoch} #{Math.Abs(m.Id)} "
            + (m.Chunk is { } c
                ? $"{c.Part.Keys.Count} keys {c.Part.Sessions.Count} sessions{(c.Next is null ? " last" : "")}"
                : "gone"),
        Heartbeat { WantsSurvey: true } or Heartbeat { Exclusion: not Exclusion.None } when detail is Heartbeat m =>
            $"{m}{(m.WantsSurvey ? " survey" : "")} exclusion {m.Exclusion}",
        HeartbeatAck { LeadCost.Ticks: > 0 } m => $"{m} lead cost {m.LeadCost.TotalMilliseconds:0} ms",
        InstallView m => $"InstallView {Of(m.View)}",
        Promise m => $"Promise e{m.Epoch} contiguous {m.Contiguous} committed {m.Committed}, has {Of(m.View)}",
        Synchronize m => $"Synchronize e{m.Epoch} to {m.Target} of {m.Donor}, base {Of(m.Base)}",
        ViewAccepted f => $"ViewAccepted {Of(f.View)} dropped [{string.Join(' ', f.Dropped)}] committed {f.Committed}",
        EntriesAppended f => $"EntriesAppended {Of(f.Batch)} committed {f.Committed}",
        OrphansDropped f => $"OrphansDropped [{string.Join(' ', f.Dropped)}]",
        View v => $"{v} members {string.Join(' ', v.Members)}{Of(v.Roster)} history "
            + string.Join(' ', v.History.Select(t => $"e{t.Epoch}@{t.FirstUid}")),
        Batch b => $"{b.First}..{b.Last}/e{b.Epoch} ({string.Join(' ', b.Requests.Select(Of))})",
        WriteRequest r => r.Session == 0
            ? $"open {r.Number:x}"
            : $"s{r.Session}#{r.Number} from {r.LowWater}{(r.Command is { } c ? $" {Of(c)}" : "")}",
        EndLeases c => $"EndLeases {string.Join(' ', c.Leases)}",
        AdvanceLeaseClock c =>
            $"AdvanceLeaseClock {c.Elapsed} ms{(c.IsTakeover ? " takeover" : "")} [{string.Join(' ', c.Renewed)}]",
        Transaction => "Transaction",
        ChangeAccess c => $"{c.Action} {c.User} {c.Role} {c.Permission?.Type}",
        Effect.AnswerWrite e => Of(e.Answer),
        Effect.AnswerRead e => Of(e.Answer),
        Effect.AnswerScan e => $"scan {e.Reply.Status}",
        Effect.AnswerWatch e => Of(e.Answer),
        Effect.AnswerLeases e => Of(e.Reply),
        WriteAnswer a => $"s{a.Session}#{a.Number:x} {a.Status} uid {a.Uid} "
            + $"was {(a.PreviousOmitted ? "omitted" : Versions(a.Previous))}",
        ReadAnswer a => $"read {a.Id} {a.Status} {Versions(a.Versions)} age {a.AgeMilliseconds}",
        TransactionOutcome t => $"{(t.Succeeded ? "then" : "else")}{(t.IsOmitted ? " omitted" : "")} "
            + $"({string.Join("; ", t.Outcomes.Select(Of))})",
        OperationOutcome o =>
            $"{o.Count}{(o.More ? "+" : "")} {Of(o.Transaction)}{string.Join(' ', o.Items.Select(Of))}",
        KeyValue k => $"{k.Key}={Values.Show(k.Value)}@{k.CreateRevision}:{k.ModRevision}#{k.Version}/{k.Lease}",
        WatchRequest r => $"watch {r.Id} {r.Range.From.Length}..{r.Range.To?.Length} from {r.From}",
        WatchAnswer a => $"watch {a.Id} {a.Status} up to {a.Revision} "
            + string.Join(' ', a.Changes.Select(c => $"{c.Item.Key}@{c.Item.ModRevision}")),
        LeaseReply r => $"leases {r.Id} {r.Status} "
            + string.Join(' ', r.Leases.Select(l => $"{l.Lease}: {l.Left} of {l.TimeToLive}")),
        _ => detail.ToString() ?? "",
    };

    private static string Versions(IEnumerable<Client.Contracts.Version?> versions) =>
        $"[{string.Join(' ', versions.Select(v => v is null ? "-" : $"{Values.Show(v.Value)}@{v.Uid}"))}]";

    private static string Of(Roster? roster) => roster is null
        ? ""
        : $" nodes {string.Join(' ', roster.Nodes.Select(n => n.Node))} previous {string.Join(' ', roster.Previous)}";
}
