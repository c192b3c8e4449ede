using Akka.Event;
using RecoverKV.Client.Health;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Akka.Hosting;

/// <summary>The events of recipes and integrations in an actor system's log.</summary>
internal sealed class AkkaLog(ILoggingAdapter log) : IRecipeLog
{
    public void StateChanged(PartStatus status) =>
        log.Log(status.Problem is null ? LogLevel.InfoLevel : LogLevel.WarningLevel, null, $"{status}");

    public void Interrupted(string kind, string name, string reason, bool needsPerson, bool isRepeated) => log.Log(
        isRepeated ? LogLevel.DebugLevel : needsPerson ? LogLevel.ErrorLevel : LogLevel.WarningLevel,
        null, $"The {kind} {name} failed and will be retried. {reason}");

    public void Registered(string key, long lease) =>
        log.Info("Registered the key {0} with the lease {1}.", key, lease);

    public void RegistrationLost(string key, string reason) =>
        log.Warning("Lost the registration of {0}: {1}.", key, reason);
}
