using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client.Health;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Extensions.Recipes;

/// <summary>A recipe's events in the host's log.</summary>
internal sealed class RecipeLog(ILogger? logger) : IRecipeLog
{
    public ILogger Logger { get; } = logger ?? NullLogger.Instance;

    public void StateChanged(PartStatus status) => ClusterLog.StateChanged(Logger, status);

    public void Interrupted(string kind, string name, string reason, bool needsPerson, bool isRepeated)
    {
        var level = isRepeated ? LogLevel.Debug : needsPerson ? LogLevel.Error : LogLevel.Warning;
        ClusterLog.RecipeInterrupted(Logger, level, kind, name, reason);
    }

    public void Registered(string key, long lease) => ClusterLog.Registered(Logger, key, lease);

    public void RegistrationLost(string key, string reason) => ClusterLog.RegistrationLost(Logger, key, reason);
}
