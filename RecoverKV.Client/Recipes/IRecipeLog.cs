using RecoverKV.Client.Health;

namespace RecoverKV.Client.Recipes;

/// <summary>Where a recipe logs: to the host, or to an actor system. All texts are safe for a log.</summary>
internal interface IRecipeLog
{
    void StateChanged(PartStatus status);

    /// <summary>An attempt has failed, and will be repeated.</summary>
    void Interrupted(string kind, string name, string reason, bool needsPerson, bool isRepeated);

    void Registered(string key, long lease);

    void RegistrationLost(string key, string reason);
}
