using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Access;

/// <summary>Passwords, tokens, certificates and the audit log, each on a clock of the spec's own.</summary>
public sealed class CredentialsSpec : TimeProvider
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);
    private static readonly Origin Here = new(IPAddress.Parse("10.0.0.1"), true);
    private static readonly UserEntry Ann = User("ann", "secret");
    private static readonly AccessState State = AccessState.Empty.With(Ann);

    private long _now = 1_000_000;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(_now);

    public override long TimestampFrequency => 1000;

    public override long GetTimestamp() => _now;

    [Fact]
    public void A_hash_is_salted_PBKDF2_with_600_000_iterations()
    {
        var hash = PasswordHash.Create("secret");
        Assert.Equal(
            hash[21..], Rfc2898DeriveBytes.Pbkdf2("secret", hash[5..21], 600_000, HashAlgorithmName.SHA256, 32));
        Assert.NotEqual(Ann.Hash.ToArray(), User("ann", "secret").Hash.ToArray());
    }

    [Fact]
    public void Another_node_accepts_a_token_until_it_expires()
    {
        var login = new Tokens(Lifetime, this).Issue(Ann);
        _now += 299_000;
        Assert.Equal(login.Principal, new Tokens(Lifetime, this).Verify(login.Reply.Token, State)?.Principal);
        _now += 1000;
        Assert.Null(new Tokens(Lifetime, this).Verify(login.Reply.Token, State));
    }

    [Fact]
    public void A_token_lasts_while_it_is_used_and_expires_when_it_is_not()
    {
        var tokens = new Tokens(Lifetime, this);
        var token = tokens.Issue(Ann).Reply.Token;
        for (var i = 0; i < 3; i++, _now += 200_000) Assert.NotNull(tokens.Verify(token, State));
        _now += 100_000;
        Assert.Null(tokens.Verify(token, State));
    }

    [Fact]
    public void A_token_ends_with_its_password_or_its_user()
    {
        var tokens = new Tokens(Lifetime, this);
        var token = tokens.Issue(Ann).Reply.Token;
        Assert.NotNull(tokens.Verify(token, State));
        foreach (var state in new[] { State.With(User("ann", "secret") with { Login = 9 }), State.Without(Ann) })
        {
            Assert.Null(tokens.Verify(token, state));
            Assert.Null(new Tokens(Lifetime, this).Verify(token, state));
        }
    }

    [Fact]
    public void No_changed_token_is_accepted_nor_one_for_a_user_without_a_password()
    {
        var tokens = new Tokens(Lifetime, this);
        var token = tokens.Issue(Ann).Reply.Token;
        for (var i = 0; i < token.Length; i++)
        {
            Assert.Null(tokens.Verify(token[..i], State));
            Assert.Null(tokens.Verify(token[..i] + (token[i] == 'A' ? 'Q' : 'A') + token[(i + 1)..], State));
        }

        Assert.Null(tokens.Verify("é!", State));
        var passwordless = Ann with { Hash = default };
        Assert.Null(tokens.Verify(tokens.Issue(passwordless).Reply.Token, State.With(passwordless)));
    }

    [Fact]
    public async Task Failed_attempts_are_limited_for_a_minute_even_if_they_arrive_together()
    {
        var verifier = new PasswordVerifier(() => _now);
        Assert.Equal(LoginStatus.Done, await verifier.VerifyAsync("ann", Ann, "secret", Here));
        var guesses = await Task.WhenAll(
            Enumerable.Range(0, 30).Select(i => verifier.VerifyAsync("ann", Ann, $"guess {i}", Here)));

        // Up to four are checked at the same time.
        Assert.InRange(guesses.Count(status => status == LoginStatus.Refused), 5, 8);
        Assert.Equal(LoginStatus.TooManyAttempts, await verifier.VerifyAsync("ann", Ann, "secret", Here));
        var elsewhere = Here with { Address = IPAddress.Parse("10.0.0.2") };
        Assert.Equal(LoginStatus.Done, await verifier.VerifyAsync("ann", Ann, "secret", elsewhere));
        _now += 60_000;
        Assert.Equal(LoginStatus.Done, await verifier.VerifyAsync("ann", Ann, "secret", Here));
        Assert.Equal(LoginStatus.Refused, await verifier.VerifyAsync("ann", User("ann", "new"), "secret", Here));
    }

    [Fact]
    public async Task A_remembered_password_does_not_wait_for_slow_ones_but_cannot_be_guessed_any_faster()
    {
        var verifier = new PasswordVerifier(() => _now);
        await verifier.VerifyAsync("ann", Ann, "secret", Here);
        using var cancel = new CancellationTokenSource();
        var elsewhere = Here with { Address = IPAddress.Parse("10.0.0.2") };
        var slow = Enumerable.Range(0, 40)
            .Select(i => verifier.VerifyAsync($"nobody{i}", null, "secret", elsewhere, cancel.Token)).ToList();

        var remembered = verifier.VerifyAsync("ann", Ann, "secret", Here);
        Assert.True(remembered.IsCompleted);
        Assert.Equal(LoginStatus.Done, await remembered);

        slow.AddRange(Enumerable.Range(0, LoginAttempts.PerName)
            .Select(i => verifier.VerifyAsync("ann", Ann, $"guess {i}", Here, cancel.Token)));
        slow.Add(verifier.VerifyAsync("ann", Ann, "secret", Here, cancel.Token));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => slow[^1]);
        await ((Task)Task.WhenAll(slow)).ContinueWith(_ => { }, TaskScheduler.Default);
    }

    [Fact]
    public async Task A_repeated_wrong_password_counts_once()
    {
        var verifier = new PasswordVerifier(() => _now);
        var stale = await Task.WhenAll(Enumerable.Range(0, 2 * LoginAttempts.PerSource)
            .Select(_ => verifier.VerifyAsync("ann", Ann, "old", Here)));
        Assert.All(stale, status => Assert.Equal(LoginStatus.Refused, status));
        Assert.Equal(LoginStatus.Done, await verifier.VerifyAsync("ann", Ann, "secret", Here));

        // It is accepted as soon as it has become the password again.
        Assert.Equal(LoginStatus.Done, await verifier.VerifyAsync("ann", User("ann", "old"), "old", Here));
        for (var i = 1; i < LoginAttempts.PerName; i++) await verifier.VerifyAsync("ann", Ann, $"guess {i}", Here);
        Assert.Equal(LoginStatus.TooManyAttempts, await verifier.VerifyAsync("ann", Ann, "secret", Here));
    }

    [Fact]
    public void One_network_cannot_try_ever_new_names_or_addresses()
    {
        var attempts = new LoginAttempts(() => _now);
        string Source(int host) => new Origin(IPAddress.Parse($"2001:db8::{host}"), true).Source;
        for (var i = 0; i < LoginAttempts.PerSource; i++) attempts.Failed(Source(i), new($"user{i}", 0));
        Assert.Equal(60, attempts.Wait(Source(99), "another"));
    }

    [Theory]
    [InlineData("CN=ann, O=team", "ann")]
    [InlineData("O=root", "")]
    // This notation begins with the last part.
    [InlineData("CN=ann, CN=root, DC=example", "ann")]
    // CN=ann+UID=7, in DER.
    [InlineData("301F311D300A06035504030C03616E6E300F060A0992268993F22C6401010C0137", "ann")]
    public void A_certificate_names_a_user_by_its_last_common_name(string subject, string user)
    {
        using var key = ECDsa.Create();
        X500DistinguishedName name = subject.Contains('=') ? new(subject) : new(Convert.FromHexString(subject));
        using var certificate = new CertificateRequest(name, key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        Assert.Equal(Principal.Named(user), Principal.Of(certificate));
    }

    [Fact]
    public void A_flood_of_refusals_is_cut_counted_and_hides_no_administrative_action()
    {
        var log = new List<LoggedEvent>();
        var audit = new AuditLog(log.Add, new NodeMetrics(), () => _now);
        void Refuse() => audit.Replied(Principal.Named("ann"), "there", AccessError.PermissionDenied, "no");
        for (var i = 0; i < 100; i++) Refuse();
        audit.Administered(Principal.Named("root"), "take a backup");
        _now += 1000;
        Refuse();

        Assert.Equal(22, log.Count);
        Assert.Equal("Allowed user 'root' to take a backup", log[^2].Message);
        Assert.Equal([("user", "ann"), ("skipped", 80L)], log[^1].Fields);
    }

    private static UserEntry User(string name, string password) =>
        new(2, name, PasswordHash.Create(password, PasswordHash.MinIterations), 2, []);
}
