using System.Reflection;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation.Bugs;

/// <summary>Turns on one bug of the edited copy, for one thread. A seed or a script runs on a single thread.</summary>
internal static class BugSwitch
{
    /// <summary>The switch itself, which only the copy has.</summary>
    public const string Source = "static class InjectedBug { [ThreadStatic] public static string? Name; }";

    public const string Missing = "this build has no injected bugs; run specs/injected-bugs.sh";

    private static readonly FieldInfo? Name = typeof(ReplicaCore).Assembly.GetType("InjectedBug")?.GetField("Name");

    public static bool Exists => Name is not null;

    public static string Condition(InjectedBugs bug) => $"(InjectedBug.Name == \"{bug}\")";

    public static T With<T>(InjectedBugs bug, Func<T> run)
    {
        if (bug == InjectedBugs.None) return run();
        if (Name is null) throw new InvalidOperationException(Missing);
        Name.SetValue(null, $"{bug}");
        try
        {
            return run();
        }
        finally
        {
            Name.SetValue(null, null);
        }
    }
}
