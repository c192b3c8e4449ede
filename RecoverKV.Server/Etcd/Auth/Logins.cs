using System.Diagnostics.CodeAnalysis;
using System.Text;
using Grpc.Core;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>The node's <see cref="NodeAccess"/>, with etcd's errors. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is never used holds no resource.")]
internal sealed class Logins(Backend backend)
{
    private readonly SemaphoreSlim _hashing = new(PasswordVerifier.MaxHashes);

    private NodeAccess Access => backend.Node?.Access ?? throw backend.Unavailable;

    /// <summary>Checks a password, and returns a token.</summary>
    public async Task<string> LoginAsync(string name, string password, Origin origin, CancellationToken cancellation)
    {
        var access = await StartedAsync(cancellation);
        var isCurrent = await access.RefreshAsync();
        // Clients take the first error to mean that they may continue without a token.
        if (!access.State.IsEnabled) throw isCurrent ? EtcdErrors.AuthDisabled : backend.Unavailable;
        var login = await access.LoginAsync(name, password, origin, cancellation);
        return login.Status == LoginStatus.Done ? login.Reply.Token : throw ErrorOf(login, EtcdErrors.AuthFailed);
    }

    /// <summary>The principal that a caller's credentials name.</summary>
    public async ValueTask<Principal> PrincipalAsync(CallerCredentials credentials, CancellationToken cancellation)
    {
        if (credentials.Token is not { } token) return credentials.Subject;
        await backend.StartedAsync(cancellation);
        var login = await Access.ResumeAsync(token, credentials.Origin);
        return login.Status is LoginStatus.Done or LoginStatus.NotEnabled
            ? login.Principal
            : throw ErrorOf(login, EtcdErrors.InvalidToken);
    }

    /// <summary>Fails unless the principal meets the requirement.</summary>
    public async Task RequireAsync(
        Principal principal, Requirement requirement, string action, Origin origin, CancellationToken cancellation)
    {
        var access = await StartedAsync(cancellation);
        if (await access.RequireAsync(principal, requirement, action, origin) is not { } denial) return;
        // A node that has not loaded its users refuses everybody.
        throw access.State.IsEnabled ? EtcdErrors.Of(denial.Error, denial.Text) : backend.Unavailable;
    }

    /// <summary>The hash of a new password, which is empty if the password is.</summary>
    public async Task<ReadOnlyMemory<byte>> HashAsync(string password, Origin origin, CancellationToken cancellation)
    {
        if (password.Length == 0) return default;
        if (!Access.AcceptsPasswords(origin))
            throw EtcdErrors.Other(StatusCode.FailedPrecondition, NodeAccess.PasswordsNeedTls);
        if (Encoding.UTF8.GetByteCount(password) > PasswordHash.MaxPasswordBytes)
        {
            throw EtcdErrors.Other(
                StatusCode.InvalidArgument, $"a password must not exceed {PasswordHash.MaxPasswordBytes} bytes");
        }

        await _hashing.WaitAsync(cancellation);
        try
        {
            return await Task.Run(() => PasswordHash.Create(password), cancellation);
        }
        finally
        {
            _hashing.Release();
        }
    }

    private RpcException ErrorOf(Login login, RpcException refused) => login.Status switch
    {
        LoginStatus.NotEnabled => EtcdErrors.AuthDisabled,
        LoginStatus.TooManyAttempts => EtcdErrors.TooManyRequests,
        LoginStatus.NeedsTls => EtcdErrors.Other(StatusCode.FailedPrecondition, login.Reply.Text!),
        LoginStatus.Unavailable => backend.Unavailable,
        _ => refused,
    };

    private async Task<NodeAccess> StartedAsync(CancellationToken cancellation)
    {
        await backend.StartedAsync(cancellation);
        return Access;
    }
}
