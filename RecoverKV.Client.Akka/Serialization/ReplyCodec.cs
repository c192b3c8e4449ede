using System.Runtime.Serialization;
using Google.Protobuf;
using RecoverKV.Client.Contracts;
using Body = RecoverKV.Client.Akka.Serialization.Proto.Reply.BodyOneofCase;

namespace RecoverKV.Client.Akka.Serialization;

/// <summary>Converts between the messages from the store and <c>Reply</c> of actors.proto.</summary>
internal static class ReplyCodec
{
    private static readonly MessageParser<Proto.Reply> Parser = Proto.Reply.Parser.WithDiscardUnknownFields(true);

    internal static Proto.Reply Encode(StoreReply message)
    {
        var reply = EncodeBody(message);
        reply.CorrelationId = message.CorrelationId;
        if (message is WriteReply write) (reply.Uid, reply.Revision) = (write.Uid, write.Revision);
        return reply;
    }

    /// <exception cref="SerializationException">The reply is malformed or unknown.</exception>
    internal static StoreReply Decode(byte[] bytes)
    {
        try
        {
            CheckOneBody(bytes);
            var reply = Parser.ParseFrom(bytes);
            var message = DecodeBody(reply);
            return reply.CorrelationId == 0 ? message : message with { CorrelationId = reply.CorrelationId };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or FormatException)
        {
            throw new SerializationException($"The reply is malformed. {e.Message}", e);
        }
    }

    // The generated parser merges a repeated body into a copy of the previous one, which takes quadratic time.
    private static void CheckOneBody(byte[] bytes)
    {
        var bodies = 0;
        var reader = new WireReader(bytes);
        while (reader.Next() is var field and not 0)
        {
            if (Enum.IsDefined((Body)field) && ++bodies > 1) throw new FormatException("It has several bodies.");
            reader.Skip();
        }
    }

    private static Proto.Reply EncodeBody(StoreReply message) => message switch
    {
        Written written => new()
        {
            Written = new() { Value = Fields.Encode(written.Previous), Omitted = written.PreviousOmitted },
        },
        ConditionFailed failed => new()
        {
            ConditionFailed = new() { Value = Fields.Encode(failed.Current), Omitted = failed.CurrentOmitted },
        },
        ValueRead read => new() { ValueRead = Encode(read) },
        RangePage page => new()
        {
            Revision = page.Revision,
            RangePage = new() { Items = { page.Items.Select(Fields.Encode) }, Count = page.Count, More = page.More },
        },
        Transacted transacted => new() { Transacted = Encode(transacted) },
        LeaseGranted lease => new() { LeaseGranted = new() { Id = lease.Lease, TimeToLive = lease.TimeToLive.Ticks } },
        LeaseRenewed lease => new() { LeaseRenewed = new() { Id = lease.Lease, TimeToLive = lease.TimeToLive.Ticks } },
        LeaseRevoked lease => new() { LeaseRevoked = new() { Id = lease.Lease } },
        LeaseInfo lease => new() { LeaseInfo = Encode(lease) },
        LeaseLost lost => new() { LeaseLost = new() { Id = lost.Lease, Message = lost.Message } },
        NodeState(var cluster, var serves, var leads, var nodes) => new()
        {
            NodeState = new() { Cluster = Fields.Encode(cluster), Serves = serves, Leads = leads, Nodes = { nodes } },
        },
        SessionOpened opened => new() { SessionOpened = Fields.Encode(opened.Session) },
        WatchStarted started => new() { Revision = started.Revision, WatchStarted = new() },
        WatchEvents batch => new() { WatchEvents = new() { Events = { batch.Events.Select(Encode) } } },
        NotApplied failure => new() { NotApplied = Encode(failure, failure.FirstRevision) },
        OutcomeUnknown failure => new() { OutcomeUnknown = Encode(failure, 0) },
        _ => throw new ArgumentException($"{message.GetType()} is not a reply.", nameof(message)),
    };

    private static StoreReply DecodeBody(Proto.Reply reply) => reply.BodyCase switch
    {
        Body.Written => new Written(reply.Uid, reply.Revision)
        {
            Previous = Fields.Decode(reply.Written.Value),
            PreviousOmitted = reply.Written.Omitted,
        },
        Body.ConditionFailed => new ConditionFailed(reply.Uid, reply.Revision)
        {
            Current = Fields.Decode(reply.ConditionFailed.Value),
            CurrentOmitted = reply.ConditionFailed.Omitted,
        },
        Body.ValueRead => new ValueRead(Fields.DecodeKey(reply.ValueRead.Key), Fields.Decode(reply.ValueRead.Value))
        {
            Age = reply.ValueRead.HasAge ? TimeSpan.FromTicks(reply.ValueRead.Age) : null,
        },
        Body.RangePage => new RangePage(
            reply.Revision, [.. reply.RangePage.Items.Select(Fields.Decode)], reply.RangePage.Count,
            reply.RangePage.More),
        Body.Transacted => Decode(reply, CommandCodec.ReadOutcome(reply.Transacted.Outcome.Memory)),
        Body.LeaseGranted => new LeaseGranted(
            reply.Uid, reply.Revision, reply.LeaseGranted.Id, TimeSpan.FromTicks(reply.LeaseGranted.TimeToLive)),
        Body.LeaseRenewed => new LeaseRenewed(reply.LeaseRenewed.Id, TimeSpan.FromTicks(reply.LeaseRenewed.TimeToLive)),
        Body.LeaseRevoked => new LeaseRevoked(reply.Uid, reply.Revision, reply.LeaseRevoked.Id),
        Body.LeaseInfo => Decode(reply.LeaseInfo),
        Body.LeaseLost => new LeaseLost(reply.LeaseLost.Id, reply.LeaseLost.Message),
        Body.NodeState when reply.NodeState is var node =>
            new NodeState(Fields.DecodeCluster(node.Cluster), node.Serves, node.Leads, [.. node.Nodes]),
        Body.SessionOpened => new SessionOpened(Fields.Decode(reply.SessionOpened)),
        Body.WatchStarted => new WatchStarted(reply.Revision),
        Body.WatchEvents => new WatchEvents([.. reply.WatchEvents.Events.Select(Decode)]),
        Body.NotApplied => new NotApplied((FailureReason)reply.NotApplied.Reason, reply.NotApplied.Message)
        {
            FirstRevision = reply.NotApplied.FirstRevision,
        },
        Body.OutcomeUnknown =>
            new OutcomeUnknown((FailureReason)reply.OutcomeUnknown.Reason, reply.OutcomeUnknown.Message),
        _ => throw new FormatException("Its kind is unknown."),
    };

    private static Proto.ValueRead Encode(ValueRead read)
    {
        var encoded = new Proto.ValueRead { Key = Fields.Encode(read.Key), Value = Fields.Encode(read.Value) };
        if (read.Age is { } age) encoded.Age = age.Ticks;
        return encoded;
    }

    // The native codec writes an outcome only as a field of an enclosing message, which here is Transacted.
    private static Proto.Transacted Encode(Transacted transacted)
    {
        var writer = new WireWriter();
        CommandCodec.Write(
            writer, Proto.Transacted.OutcomeFieldNumber,
            new TransactionOutcome(transacted.Succeeded, transacted.Outcomes, transacted.OutcomesOmitted));
        return Proto.Transacted.Parser.ParseFrom(writer.Written);
    }

    private static Transacted Decode(Proto.Reply reply, TransactionOutcome outcome) =>
        new(reply.Uid, reply.Revision, outcome.Succeeded, Detach.Of(outcome)!.Outcomes)
        {
            OutcomesOmitted = outcome.IsOmitted,
        };

    private static Proto.Lease Encode(LeaseInfo lease) => new()
    {
        Id = lease.Lease,
        TimeToLive = lease.TimeToLive.Ticks,
        Remaining = lease.Remaining.Ticks,
        Keys = { lease.Keys.Select(Fields.Encode) },
        MoreKeys = lease.MoreKeys,
    };

    private static LeaseInfo Decode(Proto.Lease lease) => new(
        lease.Id, TimeSpan.FromTicks(lease.TimeToLive), TimeSpan.FromTicks(lease.Remaining),
        [.. lease.Keys.Select(Fields.DecodeKey)], lease.MoreKeys);

    private static Proto.WatchEvent Encode(WatchEvent change) => new()
    {
        Kind = (int)change.Kind,
        Item = Fields.Encode(change.Item),
        Previous = change.Previous is null ? null : Fields.Encode(change.Previous),
        Revision = change.Revision,
        IsLast = change.IsLast,
    };

    private static WatchEvent Decode(Proto.WatchEvent change) => new(
        (WatchEventKind)change.Kind,
        Fields.Decode(change.Item ?? throw new FormatException("An event has no key.")),
        change.Previous is null ? null : Fields.Decode(change.Previous), change.Revision, change.IsLast);

    private static Proto.Failure Encode(StoreFailure failure, long firstRevision) =>
        new() { Reason = (int)failure.Reason, Message = failure.Message, FirstRevision = firstRevision };
}
