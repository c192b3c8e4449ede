using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.AccessKit;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>R16: what a user may do. Ann owns a/, may read r/ and the key one, and may write w/.</summary>
public sealed class AccessRulesSpec
{
    private static readonly byte[] One = "1"u8.ToArray();

    private readonly AccessKit _kit = new(
        Owns("a/"), Reads(KeyRange.Prefix("r/")), Reads(KeyRange.Only("one")), Writes(KeyRange.Prefix("w/")));

    public static TheoryData<string> ForbiddenCases => [.. Forbidden.Keys];

    private static Dictionary<string, Transaction> Forbidden => new()
    {
        ["put"] = Then(APut("r/1")),
        ["read"] = Then(ARead(KeyRange.Only("w/1"))),
        ["read past a prefix"] = Then(ARead(KeyRange.Between("a/", "a1"))),
        ["read from a key on"] = Then(ARead(KeyRange.Between("one", null))),
        ["delete"] = Then(new TransactionOperation.Delete(KeyRange.Prefix("r/"))),
        ["previous value of a put"] = Then(APut("w/1") with { ReturnPrevious = true }),
        ["previous values of a delete"] = Then(ADelete(KeyRange.Prefix("w/"))),
        ["compare"] = new([Condition.Exists("secret")], [], []),
        ["compare of a range"] = new([Condition.Exists("one") with { Range = KeyRange.Prefix("one") }], [], []),
        ["branch that does not run"] = new([], [APut("a/1")], [APut("secret")]),
    };

    [Theory]
    [MemberData(nameof(ForbiddenCases))]
    public void A_forbidden_transaction_is_refused_at_every_depth(string name)
    {
        var transaction = Forbidden[name];
        for (var depth = 0; depth < 3; depth++)
        {
            var answer = _kit.Do(Ann, transaction);
            Assert.Equal((WriteStatus.Invalid, AccessError.PermissionDenied), (answer.Status, answer.Error));
            Assert.Null(answer.Transaction);
            transaction = new([], [], [new TransactionOperation.Nested(transaction)]);
        }

        Assert.Equal(1, _kit.State.Revision);
        Assert.Equal(WriteStatus.Done, _kit.Do(Root, Forbidden[name]).Status);
    }

    [Fact]
    public void A_transaction_within_the_permissions_runs()
    {
        var answer = _kit.Do(Ann, new Transaction(
            [Condition.Absent("one")],
            [APut("w/1"), ADelete(KeyRange.Prefix("a/")), ARead(KeyRange.Prefix("r/"))], [APut("a/2")]));
        Assert.True(answer.Transaction!.Succeeded);
    }

    [Theory]
    [InlineData(OperationKind.Put, "w/1", false, false, true)]
    [InlineData(OperationKind.Delete, "w/1", false, false, true)]
    [InlineData(OperationKind.Put, "w/1", true, false, false)]
    [InlineData(OperationKind.Put, "w/1", false, true, false)]
    [InlineData(OperationKind.Increment, "w/1", false, false, false)]
    [InlineData(OperationKind.Increment, "r/1", false, false, false)]
    [InlineData(OperationKind.Increment, "a/1", false, true, true)]
    [InlineData(OperationKind.Check, "r/1", true, true, true)]
    [InlineData(OperationKind.Check, "w/1", true, false, false)]
    [InlineData(OperationKind.Delete, "r/1", false, false, false)]
    public void An_operation_that_reveals_a_key_needs_read_permission(
        OperationKind kind, string key, bool isConditional, bool returnsPrevious, bool isAllowed)
    {
        var answer = _kit.Do(Ann, new WriteOperation(kind, key, One, isConditional ? 0 : null), returnsPrevious);
        Assert.Equal(isAllowed ? AccessError.None : AccessError.PermissionDenied, answer.Error);
    }

    [Fact]
    public void A_refusal_names_the_user_and_the_keys_as_plain_text()
    {
        Assert.Equal(
            "permission denied: user 'ann' may not write the key 'x\\x1b\\x27'", _kit.Run(Ann, APut("x\e'")).Text);
        Assert.Equal(
            "permission denied: user 'ann' may not read the keys from 'one' on",
            _kit.State.RulesFor(Ann).CheckReading(KeyRange.Between("one", null))!.Text);
    }

    [Fact]
    public void A_lease_with_a_key_of_others_cannot_be_used_revoked_renewed_or_shown()
    {
        var lease = _kit.Do(Ann, new GrantLease(0, 1000)).Uid;
        Assert.Equal(WriteStatus.Done, _kit.Run(Ann, APut("a/1", lease: lease)).Status);
        Assert.Equal(WriteStatus.Done, _kit.Run(Ann, APut("a/2", lease: lease)).Status);
        Assert.Null(Ask(LeaseQuestion.KeepAlive, lease));

        _kit.Run(Root, APut("secret", lease: lease));
        Denial?[] denials = [Ask(LeaseQuestion.KeepAlive, lease), Ask(LeaseQuestion.Show, lease)];
        Assert.All(denials, denial => Assert.DoesNotContain("secret", denial!.Text));
        Assert.False(_kit.State.RulesFor(Ann).MaySee(lease));
        Assert.Equal(AccessError.PermissionDenied, _kit.Run(Ann, APut("a/3", lease: lease)).Error);
        Assert.Equal(AccessError.PermissionDenied, _kit.Do(Ann, new RevokeLease(lease)).Error);

        _kit.Run(Root, ADelete("secret"), APut("r/1", lease: lease));
        Assert.Null(Ask(LeaseQuestion.Show, lease));
        Assert.Equal(AccessError.PermissionDenied, _kit.Do(Ann, new RevokeLease(lease)).Error);
        _kit.Run(Root, ADelete("r/1"));
        Assert.Equal(WriteStatus.Done, _kit.Do(Ann, new RevokeLease(lease)).Status);
    }

    [Fact]
    public void A_guessed_session_reveals_no_response_and_is_not_changed()
    {
        _kit.Run(Root, APut("secret"));
        var put = new WriteOperation(OperationKind.Put, "secret", One);
        var first = _kit.Do(Root, put, returnPrevious: true);
        var guess = WriteRequestCodec.Create(
            first.Session, first.Number, first.Number, [put with { Key = "a/1" }], true);

        Assert.Null(_kit.State.Answered(WriteRequestCodec.Stamp(guess, Ann), 1000));
        var answer = _kit.Apply(Ann, guess);
        Assert.Equal((WriteStatus.SessionUnknown, 0L), (answer.Status, answer.Uid));
        _kit.Apply(Ann, WriteRequestCodec.Create(first.Session, 1000, 1000, [put with { Key = "a/1" }]));
        Assert.Equal(first.Uid, _kit.Apply(Root, guess).Uid);
    }

    [Fact]
    public void A_new_user_of_an_old_name_does_not_get_its_sessions()
    {
        var first = _kit.Run(Ann, APut("a/1"));
        _kit.Change(AccessAction.DeleteUser, "ann");
        _kit.Change(AccessAction.AddUser, "ann");
        var again = WriteRequestCodec.Create(first.Session, first.Number, 0, [], command: Then());
        Assert.Equal(WriteStatus.SessionUnknown, _kit.Apply(Ann, again).Status);
    }

    [Fact]
    public void A_retry_with_another_body_reads_nothing_that_is_forbidden()
    {
        _kit.Run(Root, APut("secret"));
        var first = _kit.Run(Ann, ARead(KeyRange.Only("a/1")));
        var other = WriteRequestCodec.Create(first.Session, first.Number, 0, [], command: Then(ARead(KeyRange.All)));
        var answer = _kit.Apply(Ann, other);
        Assert.Equal(
            (first.Uid, true, 0), (answer.Uid, answer.Transaction!.IsOmitted, answer.Transaction.Outcomes.Count));
    }

    [Fact]
    public void A_late_copy_of_a_refused_write_stays_refused()
    {
        var refused = _kit.Run(Ann, APut("b/1"));
        var copy = _kit.Last;
        _kit.Change(AccessAction.GrantPermission, "", "app", Owns("b/"));
        Assert.Equal(refused.Uid, _kit.Apply(Ann, copy).Uid);
        Assert.Null(_kit.State.Find("b/1"));
    }

    [Fact]
    public void Who_is_no_current_user_may_do_nothing()
    {
        var login = Ann with { Login = _kit.State.Access.Users["ann"].Login };
        Assert.Equal(WriteStatus.Done, _kit.Run(login, APut("a/1")).Status);
        _kit.Change(AccessAction.SetPassword, "ann");

        Assert.Equal(AccessError.LoginEnded, _kit.Run(login, APut("a/1")).Error);
        Assert.Equal(AccessError.None, _kit.Run(Ann, APut("a/1")).Error);
        var sessions = _kit.State.Sessions.Count;
        Assert.Equal(AccessError.Unauthenticated, _kit.Do(Principal.Anonymous, new GrantLease(0, 1)).Error);
        Assert.Equal(AccessError.PermissionDenied, _kit.Do(Principal.Named("eve"), new GrantLease(0, 1)).Error);
        Assert.Equal(sessions, _kit.State.Sessions.Count);
    }

    [Fact]
    public void Only_the_endpoint_has_the_reserved_prefix_besides_its_users_keys()
    {
        var (endpoint, reserved) = (Ann with { Kind = PrincipalKind.GrpcEndpoint }, APut("\0grpc-client/1"));
        Assert.Equal(AccessError.None, _kit.Run(endpoint, reserved, APut("a/1")).Error);
        Assert.False(AccessRules.WritesReservedKeys(endpoint, _kit.Last));
        Assert.True(AccessRules.WritesReservedKeys(Root, _kit.Last));
        Assert.Equal(AccessError.PermissionDenied, _kit.Run(endpoint, APut("secret")).Error);
        Assert.Equal(AccessError.PermissionDenied, _kit.Run(Ann, reserved).Error);
    }

    [Fact]
    public void A_user_may_show_only_itself_and_its_own_roles()
    {
        _kit.Change(AccessAction.AddRole, role: "other");
        AccessReply Show(AccessQuestion question, string name = "") =>
            AccessQueries.Answer(_kit.State.Access, Ann, new AccessRequest(1, question, name));

        Assert.Equal(["app"], Show(AccessQuestion.User, "ann").Names);
        Assert.Equal(4, Show(AccessQuestion.Role, "app").Permissions.Count);
        AccessReply[] others =
        [
            Show(AccessQuestion.User, "root"), Show(AccessQuestion.User, "nobody"), Show(AccessQuestion.Role, "other"),
            Show(AccessQuestion.Users), Show(AccessQuestion.Roles, "app"),
        ];
        Assert.All(others, reply => Assert.Equal(AccessError.PermissionDenied, reply.Error));
    }

    [Fact]
    public void A_set_of_ranges_covers_a_range_if_it_has_each_of_its_keys()
    {
        Key[] keys = ["\0", "a", "a\0", "a\0\0", "b", "b\0", "c", "c\0", "d", "d\0"];
        var range = Gen.Select(Gen.Int[0, 8], Gen.Int[0, 9])
            .Select((a, b) => KeyRange.Between(keys[Math.Min(a, b)], b == 9 ? (Key?)null : keys[Math.Max(a, b)]));
        Gen.Select(range.List[0, 5], range).Sample((granted, asked) =>
        {
            var set = new RangeSet(granted);
            bool Has(Key key) => granted.Exists(other => other.Contains(key));
            Assert.All(keys, key => Assert.Equal(Has(key), set.Contains(key.Bytes.Span)));
            Assert.Equal(keys.Where(asked.Contains).All(Has), set.Covers(asked));
        }, iter: 2000);
    }

    private Denial? Ask(LeaseQuestion question, long lease) =>
        _kit.State.RulesFor(Ann).Check(new LeaseRequest(1, question, [lease]));
}
