using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Output;

namespace RecoverKV.Host.Native;

/// <summary>Reports the exceptions by which the native program shows that it lacks code or metadata. They are reported
/// when they are thrown, because Akka and other libraries catch them and continue without the feature.</summary>
internal static class MissingCode
{
    private const string Control = "It is meant to fail in the native program.";

    // The runtime and the libraries use general exception types for these.
    private static readonly string[] Phrases =
    [
        "native code", "metadata", "AOT", "trimm", "marshalling data", "removed by", "Reflection-based",
        "suitable constructor",
    ];

    /// <summary>Starts to report, if this is the native program and error reports are enabled.</summary>
    public static void Watch()
    {
        if (RuntimeFeature.IsDynamicCodeSupported || ErrorReports.Directory is null) return;
        var reports = new ErrorReports();
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            // The exception's own stack trace is not complete yet.
            if (IsShownBy(thrown.Exception)
                && reports.Write($"Missing code\n{new StackTrace()}The exception", thrown.Exception) is { } problem)
                StandardStream.WriteError(Failures.Prefix + problem);
        };
    }

    /// <summary>The control of this check: needs something that the native program lacks, and catches the
    /// exception.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Control)]
    [UnconditionalSuppressMessage("Trimming", "IL2057", Justification = Control)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Control)]
    public static string Provoke(string what)
    {
        try
        {
            object? made = what switch
            {
                "json" => JsonSerializer.Serialize(new Version()),
                "emit" => new DynamicMethod(what, typeof(void), []),
                _ => Activator.CreateInstance(Type.GetType(what, throwOnError: true)!),
            };
            return $"made {made}";
        }
        catch (SystemException e)
        {
            return $"caught {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}";
        }
    }

    private static bool IsShownBy(Exception exception) => exception switch
    {
        TypeLoadException or MemberAccessException or InvalidProgramException or BadImageFormatException
            or PlatformNotSupportedException or ReflectionTypeLoadException or FileLoadException => true,
        FileNotFoundException => exception.Message.Contains("assembly '", StringComparison.Ordinal),
        NotSupportedException or InvalidOperationException or ArgumentException =>
            Phrases.Any(phrase => exception.Message.Contains(phrase, StringComparison.Ordinal)),
        _ => false,
    };
}
