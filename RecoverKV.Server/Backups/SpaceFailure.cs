namespace RecoverKV.Server.Backups;

/// <summary>A key space that a command for the whole pool has left out.</summary>
internal sealed record SpaceFailure(string Space, string Problem)
{
    /// <summary>The options with which <c>space restore</c> would add it, each after a space.</summary>
    public string Options { get; init; } = "";
}
