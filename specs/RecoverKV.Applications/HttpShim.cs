using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using Mono.Cecil;

namespace RecoverKV.Applications;

/// <summary>Akka.Management is compiled against Ceen.Httpd 0.9.9, and this repository pins 0.9.10, in which one
/// parameter has a wider type. This adjusts that call. An application that restores 0.9.9 needs none of it.</summary>
internal static class HttpShim
{
    [ModuleInitializer]
    internal static void Provide() => AssemblyLoadContext.Default.Resolving += (context, name) =>
    {
        if (name.Name != "Akka.Http.Shim") return null;
        using var module = ModuleDefinition.ReadModule(typeof(HttpShim).Assembly.GetManifestResourceStream(name.Name));
        var listen = module.GetMemberReferences().OfType<MethodReference>().Single(call => call.Name == "ListenAsync");
        listen.Parameters[0].ParameterType = module.ImportReference(typeof(EndPoint));
        using var adjusted = new MemoryStream();
        module.Write(adjusted);
        adjusted.Position = 0;
        return context.LoadFromStream(adjusted);
    };
}
