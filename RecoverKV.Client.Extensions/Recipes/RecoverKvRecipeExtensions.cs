using System.Text;
using Microsoft.Extensions.Logging;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions.Recipes;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Extensions;

/// <summary>Runs a leader's work or a registration without a host.</summary>
/// <remarks>
/// Both log and retry the store's errors. Their tasks complete normally after a cancellation, and fail with
/// <see cref="ObjectDisposedException"/> if the client is disposed before that.
/// </remarks>
public static class RecoverKvRecipeExtensions
{
    /// <summary>Campaigns in an election, and runs the work whenever this process is the leader.</summary>
    /// <param name="client">The client.</param>
    /// <param name="election">The name of the election.</param>
    /// <param name="work">The work of one term. Its token is cancelled when the leadership is lost. Only after the work
    /// has returned or thrown does this process resign and campaign again, at most once a second.</param>
    /// <param name="options">The announced value and the time to live.</param>
    /// <param name="logger">Receives the terms and the failures, including the work's exceptions.</param>
    /// <param name="timeProvider">Times the pauses between attempts.</param>
    /// <param name="cancellationToken">Cancels the work and ends the campaign.</param>
    public static Task RunWhileLeaderAsync(
        this IRecoverKvClient client, string election, Func<Leadership, CancellationToken, Task> work,
        LeaderOptions? options = null, ILogger? logger = null, TimeProvider? timeProvider = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(election);
        ArgumentNullException.ThrowIfNull(work);
        return new LeaderRecipe(client, election, work, options ?? new(), new RecipeLog(logger), timeProvider)
            .RunAsync(cancellationToken);
    }

    /// <summary>
    /// Keeps a key present on a lease. It is put back after a lost lease, a deletion or an overwrite. If another
    /// process puts the key on its own lease, this one waits until the key is deleted.
    /// </summary>
    /// <param name="client">The client. Its user must be allowed to read and write the key.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, encoded as UTF-8.</param>
    /// <param name="options">The time to live.</param>
    /// <param name="logger">Receives the changes and the failures.</param>
    /// <param name="timeProvider">Times the pauses between attempts.</param>
    /// <param name="cancellationToken">Ends the registration, which deletes the key.</param>
    public static Task KeepRegisteredAsync(
        this IRecoverKvClient client, Key key, string value, RegistrationOptions? options = null,
        ILogger? logger = null, TimeProvider? timeProvider = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (key.Length == 0) throw new ArgumentException("The key of a registration must not be empty.", nameof(key));
        ArgumentNullException.ThrowIfNull(value);
        return new RegistrationRecipe(
                client, "registration", key.Detach(), Encoding.UTF8.GetBytes(value), (options ?? new()).TimeToLive,
                new RecipeLog(logger), timeProvider)
            .RunAsync(cancellationToken);
    }
}
