using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Fuzz;
using RecoverKV.Simulation;

namespace RecoverKV.Specs.ActorApi;

/// <summary>The messages of the actor API and their serializer.</summary>
public sealed class MessagesSpec() : ActorApiKit("akka.remote.dot-netty.tcp.maximum-frame-size = 64000b")
{
    private StoreSerializer Serializer => (StoreSerializer)Sys.Serialization.FindSerializerFor(new OpenSession());

    [Fact]
    public void A_request_does_not_change_with_the_memory_that_it_was_made_from()
    {
        byte[] bytes = [1, 2];
        List<TransactionOperation> operations = [Operation.Put(bytes, bytes), Operation.Delete(KeyRange.Prefix(bytes))];
        StoreRequest[] requests =
        [
            new Put(bytes, bytes), new CompareAndSet(bytes, bytes, 0), new Get(bytes), new Delete(bytes),
            new GetRange(KeyRange.Prefix(bytes)), new Watch(KeyRange.Prefix(bytes)),
            new Transact([Condition.ValueIs(bytes, bytes)], [Operation.Nested(new([], operations, []))]),
        ];
        var before = requests.Select(Serializer.ToBinary).ToList();
        bytes[0] = 9;
        operations.Clear();
        Assert.Equal(before, requests.Select(Serializer.ToBinary));
        Assert.Equal(new Put("k", "v"), new Put("k"u8.ToArray(), "v"u8));
    }

    [Fact]
    public void Every_message_survives_serialization_with_all_its_properties()
    {
        var random = new Prng(55);
        foreach (var type in ActorApiTargets.MessageTypes)
        {
            for (var i = 0; i < 50; i++)
            {
                var message = ActorApiTargets.Arbitrary(type, random);
                if (Serializer.ToBinary(message) is not { Length: < 30_000 } bytes) continue;
                Assert.Equal(Describe(message), Describe(Serializer.FromBinary(bytes, Serializer.Manifest(message))));
            }
        }
    }

    [Fact]
    public void The_encoding_of_a_put_and_of_its_reply_stays_the_same()
    {
        Assert.Equal(4104, Serializer.Identifier);
        Assert.Equal(("Q", "080322060A016B120176"), Encoded(new Put("k", "v") { CorrelationId = 3 }));
        Assert.Equal(("R", "100518022200"), Encoded(new Written(5, 2)));
    }

    [Fact]
    public void A_reply_that_exceeds_the_frame_becomes_a_smaller_one_and_a_committed_write_stays_committed()
    {
        var large = new StoredValue(new byte[70_000], 1);
        var read = Assert.IsType<NotApplied>(RoundTrip(new ValueRead("k", large) { CorrelationId = 4 }));
        Assert.Equal((FailureReason.ReplyTooLarge, 4), (read.Reason, read.CorrelationId));
        Assert.Equal(new Written(5, 2) { PreviousOmitted = true }, RoundTrip(new Written(5, 2) { Previous = large }));
        var outcome = new OperationOutcome([new KeyValue("k", large.Bytes, 1, 1, 1, 0, 1)]);
        Assert.True(RoundTrip(new Transacted(5, 2, true, [outcome])) is Transacted { Uid: 5, OutcomesOmitted: true });
    }

    [Fact]
    public void A_request_of_a_newer_release_is_unreadable_but_keeps_its_correlation_id()
    {
        // The correlation id 3, and an empty message in field 100.
        var request = Assert.IsType<UnreadableRequest>(Serializer.FromBinary([0x08, 3, 0xA2, 0x06, 0], "Q"));
        Assert.Equal(3, request.CorrelationId);
    }

    [Fact]
    public void No_public_name_clashes_with_the_namespaces_that_applications_use_beside_it()
    {
        Type[] beside = [typeof(object), typeof(ActorSystem), typeof(Key), typeof(Akka.Streams.Dsl.Source)];
        string[] namespaces =
        [
            "System", "Akka", "Akka.Actor", "Akka.Event", "Akka.Streams.Dsl", "RecoverKV.Client",
            "RecoverKV.Client.Contracts",
        ];
        var taken = beside.SelectMany(type => type.Assembly.GetExportedTypes())
            .Where(type => !type.IsNested && namespaces.Contains(type.Namespace)).Select(type => type.Name);
        Assert.Empty(typeof(Put).Assembly.GetExportedTypes().Select(type => type.Name).Intersect(taken));
    }

    private (string, string) Encoded(StoreMessage message) =>
        (Serializer.Manifest(message), Convert.ToHexString(Serializer.ToBinary(message)));

    private object RoundTrip(StoreMessage message) =>
        Serializer.FromBinary(Serializer.ToBinary(message), Serializer.Manifest(message));

    /// <summary>All public properties, recursively.</summary>
    private static string Describe(object? value) => value switch
    {
        null => "null",
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        string or Enum or long or int or bool or Guid or TimeSpan => $"{value}",
        System.Collections.IEnumerable list => $"[{string.Join(", ", list.Cast<object>().Select(Describe))}]",
        _ => $"{value.GetType().Name}({string.Join(", ", value.GetType().GetProperties()
            .Where(property => !property.GetMethod!.IsStatic)
            .Select(property => $"{property.Name}: {Describe(property.GetValue(value))}"))})",
    };
}
