using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>The wire form of forwarded requests.</summary>
public sealed class ForwardingSpec
{
    private static readonly Principal Ann = new(PrincipalKind.User, new string('a', Principal.MaxNameBytes), 1L << 60);

    private static readonly WriteBatch Batch =
        new([WriteRequestCodec.Create(1, 2, 0, [new(OperationKind.Put, "k", "v"u8.ToArray())])], Guid.NewGuid());

    [Fact]
    public void Forwarded_writes_are_what_the_schema_says()
    {
        var bytes = ClientCodec.Encode(new ForwardedWrites([new(Ann, Batch), new(Principal.Anonymous, Batch)], "n2"));

        var generated = V1.ForwardedWrites.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes.ToArray());
        var back = (ForwardedWrites)ClientCodec.Decode("FW", generated.ToByteArray());

        Assert.Equal([Ann, Principal.Anonymous], back.Batches.Select(batch => batch.Principal));
        Assert.Equal(("n2", "n2"), (generated.AppliedBy, back.AppliedBy));
        Assert.All(back.Batches, batch => Assert.Equal(Canonical.Text(Batch), Canonical.Text(batch.Message)));
        Assert.InRange(bytes.Length, 0, 2 * (ClientCodec.Encode(Batch).Length + ForwardingCodec.Overhead));
    }

    [Fact]
    public void A_forwarded_request_round_trips_but_not_on_a_client_connection()
    {
        var request = new Forwarded(Ann, new CancelWatch(7));
        byte[] frame = [.. ClientCodec.Head(request), .. ClientCodec.Encode(request).Written];

        Assert.Equal(request, ForwardingCodec.Decode(ForwardingCodec.Encode(request).Memory));
        Assert.Throws<FormatException>(() => ClientCodec.Decode(frame));
    }

    [Fact]
    public void Nested_forwarding_and_logins_are_malformed() => Assert.All<IClientMessage>(
        [
            new Forwarded(Ann, new Forwarded(Principal.Node, Batch)), new Forwarded(Ann, new LoginRequest()),
            new ForwardedWrites([new(Ann, new CancelWatch(7))]),
        ],
        message => Assert.Throws<FormatException>(
            () => ClientCodec.Decode(ClientCodec.ManifestOf(message), ClientCodec.Encode(message).Memory)));
}
