using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R16: what the sequencer does about users before a write has a uid.</summary>
public sealed class UsersSpec
{
    private readonly CoreKit _kit = Roles.Sequencer(log: 1);
    private readonly Caller _admin = As(Principal.Node);
    private long _number = 100;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_the_endpoint_writes_the_reserved_prefix(bool isEndpoint)
    {
        var caller = As(isEndpoint ? new Principal(PrincipalKind.GrpcEndpoint) : Principal.Anonymous);
        var effects = _kit.Submit(caller, Write(1, "\0grpc-client/1"));
        Assert.Equal(isEndpoint, effects.OfType<Effect.Journal>().Any());
        if (!isEndpoint) Assert.Contains("reserved for the gRPC endpoint", AnswerOf(effects).Text);
    }

    [Fact]
    public void Entries_name_their_sender_only_from_the_first_change_of_users_on()
    {
        Assert.Null(Logged(_kit.Submit(_admin, Write(1, "k"))).Principal);
        _kit.AllAcknowledge(2);
        Assert.Equal(Principal.Node, Logged(_kit.Submit(_admin, Change(AccessAction.AddUser, 1))).Principal);
        var stamped = Logged([.. _kit.Submit(_admin, Write(1, "k")), .. _kit.AllAcknowledge(3)]);
        Assert.Equal(Principal.Node, WriteRequestCodec.Decode(stamped.Encoded).Principal);
    }

    [Fact]
    public void A_refused_write_takes_no_space_in_the_log()
    {
        Enable();
        _kit.Run(300, _kit.Core.Applied.Value, 2, 3);
        var effects = _kit.Submit(As(Principal.Anonymous), WriteRequestCodec.Create(0, 1, 0, []));
        Assert.Equal(AccessError.Unauthenticated, AnswerOf(effects).Error);
        Assert.Empty(effects.OfType<Effect.Journal>());
    }

    [Fact]
    public void Without_a_read_lease_it_is_refused_once_a_majority_has_confirmed_the_view()
    {
        Enable();
        _kit.Run(300, _kit.Core.Applied.Value, 2, 3);
        _kit.Core.ClockPaused(_kit.Now);
        var request = new Confirm(CoreKit.Run, 1);
        _kit.Submit(As(Principal.Anonymous), WriteRequestCodec.Create(0, 1, 0, []))
            .Exactly(To(2, request), To(3, request));
        var effects = _kit.Receive(3, new ConfirmReply(E(2), CoreKit.Run, 1));
        Assert.Equal(AccessError.Unauthenticated, AnswerOf(effects).Error);
        Assert.Empty(effects.OfType<Effect.Journal>());
    }

    [Fact]
    public void Another_user_cannot_take_over_the_response_to_an_open_write()
    {
        var (write, other) = (Write(Enable(), "k"), As(Principal.Named("root")));
        _kit.Submit(_admin, write);
        _kit.Submit(other, write);
        var last = _kit.Core.Applied.Value;
        var answers = _kit.AllAcknowledge(last + 1).Concat(_kit.AllAcknowledge(last + 2)).OfType<Effect.AnswerWrite>();
        Assert.Equal(
            [(_admin, WriteStatus.Done), (other, WriteStatus.SessionUnknown)],
            answers.Select(answer => ((Caller)answer.Caller, answer.Answer.Status)));
    }

    private static Caller As(Principal principal) => new($"{principal}") { Share = { Principal = principal } };

    private static WriteAnswer AnswerOf(Effect[] effects) => Assert.Single(effects.OfType<Effect.AnswerWrite>()).Answer;

    private static WriteRequest Logged(Effect[] effects) =>
        ((EntriesAppended)effects.OfType<Effect.Journal>().Last().Fact).Batch.Requests[^1];

    // Returns a session of the administrator.
    private long Enable()
    {
        var session = Commit(WriteRequestCodec.Create(0, 1, 0, []));
        foreach (var action in new[] { AccessAction.AddUser, AccessAction.GrantRole, AccessAction.Enable })
            Commit(Change(action, session));
        Assert.True(_kit.Core.State.Access.IsEnabled);
        return Commit(WriteRequestCodec.Create(0, 2, 0, []));
    }

    private long Commit(WriteRequest request)
    {
        _kit.Submit(_admin, request);
        return AnswerOf(_kit.AllAcknowledge(_kit.Core.Applied.Value + 1)).Uid;
    }

    private WriteRequest Write(long session, string key) =>
        WriteRequestCodec.Create(session, ++_number, 0, [new WriteOperation(OperationKind.Put, key, default)]);

    private WriteRequest Change(AccessAction action, long session) => WriteRequestCodec.Create(
        session, ++_number, 0, [], command: new ChangeAccess(action) { User = "root", Role = "root" });
}
