using System.Reflection;
using RecoverKV.Actors.Protocol;
using Xunit.Sdk;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>Runs a theory without a bug and with each of these, and registers it as their script. The theory is an
/// internal method that takes the bug. It asserts that its situation occurred, and calls <see cref="Script.Causes"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ScriptOfAttribute(params InjectedBugs[] bugs) : DataAttribute
{
    public static IEnumerable<InjectedBugs> Registered => typeof(ScriptOfAttribute).Assembly.GetExportedTypes()
        .SelectMany(type => type.GetMethods(BindingFlags.Instance | BindingFlags.NonPublic))
        .Where(method => method.GetCustomAttribute<TheoryAttribute>() is { Skip: null })
        .SelectMany(method => method.GetCustomAttribute<ScriptOfAttribute>()?.Bugs ?? []);

    public InjectedBugs[] Bugs => bugs;

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) =>
        bugs.Prepend(InjectedBugs.None).Select(bug => new object[] { bug });
}
