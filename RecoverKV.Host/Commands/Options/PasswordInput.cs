using System.Diagnostics;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary>Reads passwords. They are never arguments, because other users can see those in the process list.</summary>
internal static class PasswordInput
{
    /// <summary>The variable with the password of the user who runs a command.</summary>
    public const string Variable = "RECOVERKV_PASSWORD";

    /// <summary>The variable with a password that a command sets.</summary>
    public const string NewVariable = "RECOVERKV_NEW_PASSWORD";

    /// <summary>Why a password is refused as an argument.</summary>
    public const string NoArgument = "a password must not be an argument, because other users can see it";

    private const int MaxLineBytes = 64 * 1024;

    /// <summary>Keeps passwords out of the environment of a child process.</summary>
    public static void HideFrom(ProcessStartInfo program)
    {
        program.Environment.Remove(Variable);
        program.Environment.Remove(NewVariable);
    }

    /// <summary>The password in an environment variable; null if that is unset or empty.</summary>
    public static string? FromVariable(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? Checked(text) : null;

    /// <summary>The first line of a file, or the next line of standard input if the file is "-".</summary>
    /// <param name="file">The path, or "-".</param>
    /// <param name="input">Standard input; null if something else reads it.</param>
    /// <exception cref="UsageException">The line is unreadable, empty or not Unicode.</exception>
    public static string FromFile(string file, Stream? input)
    {
        if (file == "-")
            return ReadLine(
                input ?? throw new UsageException("cannot read a password from standard input inside the shell"),
                "standard input");
        try
        {
            using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            return ReadLine(stream, file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"cannot read the password file {file}: {e.Message}");
        }
    }

    /// <summary>Asks the person at the terminal, without echo.</summary>
    /// <exception cref="UsageException">The answer is empty.</exception>
    /// <exception cref="OperationCanceledException">The person pressed Ctrl-C.</exception>
    public static string Prompt(Terminal terminal, string prompt)
    {
        // Ctrl-C must end only this command, also in the shell.
        Console.TreatControlCAsInput = true;
        try
        {
            terminal.Error.Write($"{Printable.Line(prompt)}: ");
            return ReadKeys() is { Length: > 0 } typed
                ? Checked(typed)
                : throw new UsageException("the password is empty");
        }
        finally
        {
            Console.TreatControlCAsInput = false;
            terminal.Error.WriteLine();
        }
    }

    private static string Checked(string password) =>
        Encoding.UTF8.GetByteCount(password) <= PasswordHash.MaxPasswordBytes
            ? password
            : throw new UsageException($"the password is longer than {PasswordHash.MaxPasswordBytes} bytes");

    private static string ReadKeys()
    {
        var typed = new StringBuilder();
        while (true)
        {
            switch (Console.ReadKey(intercept: true))
            {
                case { Key: ConsoleKey.Enter } or { Key: ConsoleKey.D, Modifiers: ConsoleModifiers.Control }:
                    return typed.ToString();
                case { Key: ConsoleKey.C, Modifiers: ConsoleModifiers.Control }:
                    throw new OperationCanceledException();
                case { Key: ConsoleKey.U, Modifiers: ConsoleModifiers.Control }:
                    typed.Clear();
                    break;
                case { Key: ConsoleKey.Backspace } when typed.Length > 0:
                    typed.Length -= typed.Length > 1 && char.IsLowSurrogate(typed[^1]) ? 2 : 1;
                    break;
                case { KeyChar: var character } when character == '\t' || !char.IsControl(character):
                    typed.Append(character);
                    break;
            }
        }
    }

    private static string ReadLine(Stream stream, string source)
    {
        var bytes = TextFile.ReadLineBytes(stream, MaxLineBytes);
        if (bytes.Length > MaxLineBytes) throw new UsageException($"the password in {source} is too long");
        var line = TextFile.Decode(bytes);
        if (TextFile.LacksMark(line)) throw new UsageException($"the password in {source} {TextFile.NoMark}");
        if (line != TextFile.Decode(bytes, "?"))
        {
            throw new UsageException(
                $"the password in {source} is not valid {TextFile.EncodingName(bytes)}; save it as UTF-8");
        }

        line = line.TrimEnd('\n');
        if (line is [.., '\r']) line = line[..^1];
        if (line.Length == 0) throw new UsageException($"expected a password in {source}, but the line is empty");
        return line.Contains('\0')
            ? throw new UsageException($"the password in {source} has a NUL byte; save it as UTF-8")
            : Checked(line);
    }
}
