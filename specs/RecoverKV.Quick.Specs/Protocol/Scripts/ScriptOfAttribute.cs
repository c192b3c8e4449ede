using System.Reflection;
using RecoverKV.Simulation.Bugs;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>Registers a fact as the script of these bugs. It asserts that its situation occurred, and then calls
/// <see cref="Script.Forbid"/>, which must fail with each of them.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ScriptOfAttribute(params InjectedBugs[] bugs) : Attribute
{
    public static ILookup<InjectedBugs, MethodInfo> Scripts => typeof(ScriptOfAttribute).Assembly.GetExportedTypes()
        .SelectMany(type => type.GetMethods())
        .SelectMany(
            method => method.GetCustomAttribute<ScriptOfAttribute>()?.Bugs ?? [], (method, bug) => (method, bug))
        .Where(each => each.method.GetCustomAttribute<FactAttribute>() is { Skip: null })
        .ToLookup(each => each.bug, each => each.method);

    public InjectedBugs[] Bugs => bugs;
}
