using System.CommandLine;
using System.CommandLine.Parsing;

namespace RecoverKV.Host.Commands;

/// <summary>The program that a command runs: all arguments after <c>--</c>.</summary>
internal sealed class ProgramArguments
{
    private readonly Argument<string[]> _words;

    /// <summary>Adds them to a command, behind its other arguments.</summary>
    public ProgramArguments(Command command, string description)
    {
        _words = new Argument<string[]>("-- PROGRAM")
        {
            Description = description,
            Arity = ArgumentArity.ZeroOrMore,
        };
        command.Add(_words);
    }

    /// <summary>The program; null if there is none.</summary>
    /// <exception cref="UsageException">There is no such program, or a word before it that says nothing.</exception>
    public ChildProgram? Read(ParseResult parsed)
    {
        if (parsed.GetResult(_words)?.Tokens.FirstOrDefault(t => !Arguments.IsBehindDashes(parsed, t)) is { } word)
            throw new UsageException($"unexpected argument \"{word.Value}\"; put -- before the program to run");
        string[] words =
            [.. parsed.Tokens.SkipWhile(t => t.Type != TokenType.DoubleDash).Skip(1).Select(t => t.Value)];
        return words.Length == 0 ? null : new ChildProgram(words);
    }

    /// <summary>What was given for an argument before the program; null if nothing was.</summary>
    public static string? Before(ParseResult parsed, Argument<string?> argument) =>
        parsed.GetResult(argument)?.Tokens is [var word] && !Arguments.IsBehindDashes(parsed, word)
            ? word.Value
            : null;
}
