using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Extensions;

/// <summary>Options for work that runs while this process is the leader.</summary>
public sealed record LeaderOptions
{
    /// <summary>What observers of the election see while this process leads. The default is the machine name, a slash
    /// and the process id.</summary>
    public string Value { get; init => field = value ?? throw new ArgumentNullException(nameof(Value)); } =
        $"{Environment.MachineName}/{Environment.ProcessId}";

    /// <summary>How soon another process takes over after this one has died. The default is 10 seconds.</summary>
    public TimeSpan TimeToLive { get; init => field = Recipe.Checked(value); } = TimeSpan.FromSeconds(10);
}

/// <summary>Options for a key that is present while this process lives.</summary>
public sealed record RegistrationOptions
{
    /// <summary>How soon the key is deleted after this process has died. The default is 10 seconds.</summary>
    public TimeSpan TimeToLive { get; init => field = Recipe.Checked(value); } = TimeSpan.FromSeconds(10);
}
