using System.Text;
using RecoverKV.Actors.Output;
using RecoverKV.Client;
using Spectre.Console;

namespace RecoverKV.Host;

/// <summary>Where a command reads and writes. Values go out as bytes, so the standard output is a stream first; the
/// writer on it flushes each write, so that both keep their order.</summary>
internal sealed class Terminal
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>On given streams. If the output is a terminal, control characters in it are escaped.</summary>
    public Terminal(Stream input, Stream output, TextWriter error, bool outputIsTerminal = false)
    {
        Input = input;
        OutputIsTerminal = outputIsTerminal;
        Output = outputIsTerminal ? new EscapingStream(output) : output;
        Out = WriterOn(Output);
        Screen = outputIsTerminal ? WriterOn(output) : Out;
        Error = error;
        WriteLogLine = error.WriteLine;
    }

    /// <summary>Standard input.</summary>
    public Stream Input { get; }

    /// <summary>Standard output, as bytes.</summary>
    public Stream Output { get; }

    /// <summary>Standard output, as text.</summary>
    public TextWriter Out { get; }

    /// <summary>Standard output without escaping, for the program's own colors and cursor movements.</summary>
    public TextWriter Screen { get; }

    /// <summary>Standard error. It is not escaped: pass foreign text through <see cref="Printable.Line"/>.</summary>
    public TextWriter Error { get; }

    /// <summary>Writes a line of a node's log to standard error, and throws if that fails.</summary>
    public Action<string> WriteLogLine { get; private init; }

    /// <summary>Whether a person types the input.</summary>
    public bool InputIsTerminal { get; init; }

    /// <summary>Whether a person sees the output.</summary>
    public bool OutputIsTerminal { get; }

    /// <summary>Whether a person sees the errors.</summary>
    public bool ErrorIsTerminal { get; init; }

    /// <summary>Draws tables on the standard output.</summary>
    /// <param name="widthOfFiles">How many columns there are where no person sees it.</param>
    public IAnsiConsole TableConsole(int widthOfFiles)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = OutputIsTerminal ? AnsiSupport.Detect : AnsiSupport.No,
            Interactive = InteractionSupport.No,
            Out = new AnsiConsoleOutput(new LineFeedWriter(Screen)),
        });
        if (!OutputIsTerminal) console.Profile.Width = widthOfFiles;
        return console;
    }

    /// <summary>That of the process.</summary>
    public static Terminal Standard()
    {
        // With UTF-16, .NET uses the console's Unicode functions and leaves its code page alone.
        var isTyped = OperatingSystem.IsWindows() && !Console.IsInputRedirected;
        if (isTyped) Console.InputEncoding = Encoding.Unicode;
        if (OperatingSystem.IsWindows() && !Console.IsOutputRedirected) Console.OutputEncoding = Encoding.Unicode;
        var input = isTyped ? new TypedInput(Console.In)
            : StandardStream.WasOpen(0) ? Console.OpenStandardInput()
            : null;
        return new(
            new CancellableInput(input), StandardStream.Output, TextWriter.Synchronized(WriterOn(StandardStream.Error)),
            outputIsTerminal: !Console.IsOutputRedirected)
        {
            WriteLogLine = StandardStream.WriteLogLine,
            InputIsTerminal = !Console.IsInputRedirected,
            ErrorIsTerminal = !Console.IsErrorRedirected,
        };
    }

    private static StreamWriter WriterOn(Stream stream) =>
        new(stream, Utf8, leaveOpen: true) { AutoFlush = true, NewLine = "\n" };

    // Spectre.Console ends its lines as the system does.
    private sealed class LineFeedWriter(TextWriter inner) : TextWriter
    {
        public override Encoding Encoding => inner.Encoding;

        public override void Write(char value) => inner.Write(value);

        public override void Write(string? value) =>
            inner.Write(value?.Replace("\r\n", "\n", StringComparison.Ordinal));
    }
}
