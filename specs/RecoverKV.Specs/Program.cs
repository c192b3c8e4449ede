using RecoverKV.Specs.Client;
using RecoverKV.Specs.Memory;

namespace RecoverKV.Specs;

/// <summary>The entry point for specs that need a process of their own. The test runner does not call it.</summary>
internal static class Program
{
    private static void Main(string[] arguments)
    {
        if (arguments is [nameof(StarvedApplication), var contact, .. var tls]) StarvedApplication.Run(contact, tls);
        else if (arguments is [nameof(MeasuredState), .. var which]) MeasuredState.Run(which);
    }
}
