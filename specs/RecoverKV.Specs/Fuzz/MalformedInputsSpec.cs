using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Fuzz;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Specs.Fuzz;

/// <summary>Inputs that pass every checksum, but that no node or client writes.</summary>
public sealed class MalformedInputsSpec
{
    private readonly StateChunk _chunk = StateCodec.DecodeChunk(SmallArchive.Valid.Part);

    [Theory]
    [InlineData("space catalogue", "null", "missing")]
    [InlineData("space catalogue", """{"version":1}""", "missing")]
    [InlineData("space catalogue", """{"version":1,"records":[null]}""", "missing")]
    [InlineData("space catalogue", """{"version":1,"records":[{}]}""", "$type")]
    [InlineData("space catalogue key", """{"$type":"node","name":"n1"}""", "missing")]
    [InlineData("space catalogue key", """{"$type":"space","name":"a","nodes":[null]}""", "missing")]
    [InlineData("space catalogue key", """{"$type":"space","name":"../a","nodes":[]}""", "not a valid name")]
    [InlineData("space catalogue key", """{"$type":"space","name":"a","nodes":[],"quota":-1}""", "quota")]
    [InlineData("space link call", """{"$type":"sync"}""", "missing")]
    [InlineData("space link response", """{"report":{}}""", "missing")]
    [InlineData("space link response", """{"report":{"zone":"","ports":[],"free":{},"replicas":[{},{}]}}""", "twice")]
    public void Incomplete_JSON_of_key_spaces_is_refused(string target, string json, string problem)
    {
        var refusal = Assert.Throws<JsonException>(() => Named(target).Decode(Encoding.UTF8.GetBytes(json)));
        Assert.Contains(problem, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_size_that_an_envelope_claims_takes_no_memory()
    {
        const int plainSizeAt = 46;
        var target = Named("archive envelope, valid checksums");
        var bytes = target.Valid(new(1));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(plainSizeAt), ObjectSeal.MaxBytes);

        Assert.Throws<BadObjectException>(() => target.Decode(bytes));
        Assert.Null(Fuzzer.Try(target, bytes));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8 << 20)]
    public void A_true_size_is_accepted_at_any_compression_ratio(int size)
    {
        var (content, keys) = (new byte[size], KeyRing.Load(null));
        Array.Fill(content, (byte)7);
        Assert.True(content.AsSpan().SequenceEqual(ObjectSeal.Open("n", ObjectSeal.Seal("n", content, keys), keys)));
    }

    [Fact]
    public void A_snapshot_with_a_repeated_lease_is_refused()
    {
        _chunk.Part.Leases.Add(_chunk.Part.Leases[0]);
        AssertRefused(_chunk, "lease 1 twice");
    }

    [Fact]
    public void A_snapshot_with_an_impossible_compacted_revision_is_refused() =>
        AssertRefused(_chunk with { Totals = _chunk.Totals with { Compacted = long.MinValue } }, "compacted revision");

    [Theory]
    [InlineData(-1)]
    [InlineData(long.MaxValue / 2)]
    public void A_snapshot_with_impossible_numbers_of_changes_is_refused(long shift)
    {
        var row = _chunk.Part.History[0];
        _chunk.Part.History[0] = row with { First = row.First + shift, Last = row.Last + shift };
        AssertRefused(_chunk, "cannot begin with change");
    }

    [Theory]
    [InlineData(long.MinValue, "1970-01-01")]
    [InlineData(long.MaxValue, "9999-12-31")]
    public void An_impossible_time_does_not_prevent_a_restore(long time, string shown)
    {
        var segment = Segment.Parser.ParseFrom(SmallArchive.Valid.Segment);
        segment.Marks[0].Time = time;
        var archive = SmallArchive.Valid with { Segment = segment.ToByteArray() };
        Assert.Contains(shown, archive.Restore(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_entry_that_grants_no_permission_is_refused()
    {
        var grant = new ChangeAccess(AccessAction.GrantPermission) { Role = "four" };
        var entry = WriteRequestCodec.Create(SmallArchive.Session, 9, 0, [], command: grant).Encoded.ToArray();
        var refusal = Assert.Throws<BadObjectException>(() => Named("archive entry").Decode(entry));
        Assert.Contains("lacks its permission", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("watch", "", "0a0a0a036b657918092a0100", "create_request")]
    [InlineData("transaction", "128040", "22021200", "request_txn")]
    public void A_gRPC_request_cannot_repeat_a_field_of_a_oneof(string kind, string head, string field, string name)
    {
        var bytes = Convert.FromHexString(head + string.Concat(Enumerable.Repeat(field, 2048)));
        var refusal = Assert.Throws<Grpc.Core.RpcException>(() => Named($"etcd gRPC message, {kind}").Decode(bytes));
        Assert.Equal($"the request repeats the field {name}", refusal.Status.Detail);
    }

    private static Target Named(string name) => Targets.All.Single(target => target.Name == name);

    private static void AssertRefused(StateChunk chunk, string problem)
    {
        var archive = SmallArchive.Valid with { Part = StateCodec.Encode(chunk) };
        Assert.Contains(problem, Assert.Throws<BadObjectException>(archive.Restore).Message, StringComparison.Ordinal);
    }
}
