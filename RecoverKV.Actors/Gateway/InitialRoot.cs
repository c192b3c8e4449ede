using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// <c>recoverkv.auth.initial-root</c>: gives a cluster that has never had users, or only those that it got from etcd,
/// its administrator, and enables authentication. The steps are ordinary changes in the log. Every founding node
/// submits them, and each takes effect once. Until the last one is applied, the gateway serves no client. A user from
/// etcd never gains a right. Thread-safe.
/// </summary>
/// <param name="name">The administrator's user name.</param>
internal sealed class InitialRoot(string name)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly ChangeAccess[] _userSteps =
    [
        .. new[] { Principal.Root, name }.Distinct().SelectMany(user => new ChangeAccess[]
        {
            new(AccessAction.AddUser) { User = user },
            new(AccessAction.GrantRole) { User = user, Role = Principal.Root },
        }),
    ];

    /// <summary>Null if the node has no such setting, or does not found its cluster.</summary>
    public static InitialRoot? Of(NodeSettings settings) =>
        settings is { Auth.InitialRoot: { Length: > 0 } user, Pool.IsJoining: false } ? new InitialRoot(user) : null;

    /// <summary>The step that is due; null if all are done, or if anything else has ever changed users or roles, so
    /// that an administrator's later decision is never undone.</summary>
    public ChangeAccess? NextStep(AccessState state)
    {
        var steps = Array.FindAll(_userSteps, step => !IsImported(step.User, state));
        var done = steps.TakeWhile(step => IsDone(step, state)).Count();
        var start = state.Revision - done;
        if (start != AccessState.Empty.Revision && start != AccessState.ImportedRevision) return null;
        return done < steps.Length ? steps[done]
            : !state.IsEnabled && IsRoot(Principal.Root, state) ? new ChangeAccess(AccessAction.Enable)
            : null;
    }

    /// <summary>The warning for a cluster that stays open in spite of the setting, or whose administrator's name is
    /// that of an ordinary user from etcd; otherwise null.</summary>
    public string? Warning(AccessState state)
    {
        if (!state.IsEnabled && NextStep(state) is null)
            return "recoverkv.auth.initial-root has no effect, because this cluster has had users or roles. "
                + "Authentication is disabled, so every client may do everything; run `recoverkv auth enable`";
        return IsImported(name, state) && !IsRoot(name, state)
            ? $"recoverkv.auth.initial-root: {Principal.Quote(name)} is a user from etcd without the role root, and "
                + "stays so. Administer the cluster as root: `recoverkv certs DIR --client root` issues its certificate"
            : null;
    }

    /// <summary>Submits the steps that are due. It waits for a quorum until the node ends.</summary>
    public async Task RunAsync(NodeWriter node, NodeAccess access, Action<LoggedEvent> log, Task nodeEnded)
    {
        using var stop = new CancellationTokenSource();
        var running = SubmitAsync(node, access, new RepeatedProblem(LogEvents.SettingWarning, log), stop.Token);
        await Task.WhenAny(running, nodeEnded).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool IsImported(string user, AccessState state) =>
        state.Users.GetValueOrDefault(user)?.Id >= AccessState.FirstImportedId;

    private static bool IsRoot(string user, AccessState state) =>
        state.Users.GetValueOrDefault(user)?.Roles.Contains(Principal.Root) == true;

    private static bool IsDone(ChangeAccess step, AccessState state) =>
        state.Users.TryGetValue(step.User, out var user)
        && (step.Action == AccessAction.AddUser ? user.Hash.IsEmpty : user.Roles.Contains(step.Role));

    private async Task SubmitAsync(NodeWriter node, NodeAccess access, RepeatedProblem problems, CancellationToken stop)
    {
        while (!await access.RefreshAsync().ConfigureAwait(false)
            && (!access.State.IsEnabled || NextStep(access.State) is not null))
            await Task.Delay(Pause, stop).ConfigureAwait(false);
        while (NextStep(access.State) is { } step)
        {
            try
            {
                await node.ExecuteAsync(step, stop).ConfigureAwait(false);
            }
            catch (UserManagementException e) when (e.Reason == UserManagementError.UserExists)
            {
                // Another node was first.
            }
            catch (RecoverKvException e)
            {
                problems.Report($"recoverkv.auth.initial-root: cannot be applied yet: {e.Message.TrimEnd('.')}");
                await Task.Delay(Pause, stop).ConfigureAwait(false);
            }

            while (!await access.RefreshAsync().ConfigureAwait(false))
                await Task.Delay(Pause, stop).ConfigureAwait(false);
        }

        if (Warning(access.State) is { } warning) problems.Report(warning);
    }
}
