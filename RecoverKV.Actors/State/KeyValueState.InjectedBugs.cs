using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State;

public sealed partial class KeyValueState
{
    /// <summary>The bugs that a spec has injected.</summary>
    internal InjectedBugs InjectedBugs { get; set; }

    /// <summary>Whether a spec has injected this bug.</summary>
    internal bool HasBug(InjectedBugs bug) => InjectedBugs == bug;
}
