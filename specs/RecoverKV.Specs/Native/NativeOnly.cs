namespace RecoverKV.Specs.Native;

/// <summary>A fact that is skipped unless the tested program is the native one.</summary>
internal sealed class NativeFactAttribute : FactAttribute
{
    public NativeFactAttribute() => Skip = Reason;

    public static string? Reason =>
        TestedProgram.Native is null ? $"needs the native program in {TestedProgram.Variable}; .ci/run sets it" : null;
}

/// <summary>The same for a theory.</summary>
internal sealed class NativeTheoryAttribute : TheoryAttribute
{
    public NativeTheoryAttribute() => Skip = NativeFactAttribute.Reason;
}
