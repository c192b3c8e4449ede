using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary>
/// The KEY and VALUE arguments of a command. The value may also come from a file or from standard input.
/// </summary>
internal sealed class KeyArguments
{
    /// <summary>No value is larger; the store's own limit is below it, and is told by the store.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    private readonly Argument<string> _key;
    private readonly ByteFormOptions _form;
    private readonly Argument<string>? _value;
    private readonly Option<string?>? _file;

    private KeyArguments(Command command, bool hasValue, bool mayBeAll = false)
    {
        _key = Arguments.Key();
        command.Add(_key);
        if (mayBeAll)
        {
            _key.Arity = ArgumentArity.ZeroOrOne;
            _key.Validators.Clear();
            command.Add(AllKeys.NewOption());
        }

        if (hasValue)
        {
            _value = new Argument<string>("VALUE")
            {
                Description =
                    "The value; may be empty. Use - to read it from standard input, or -- - for a literal dash.",
                Arity = ArgumentArity.ZeroOrOne,
            };
            _file = Arguments.Text(
                "--file", DashArguments.FileOrStream,
                "Read the value from this file, or from standard input. It is not decoded.");
            command.With(_value, _file);
            command.Validators.Add(result =>
            {
                if (result.GetResult(_value)?.Tokens.Count is 1 == result.GetResult(_file) is { Implicit: false })
                    result.AddError($"{command.Name}: specify exactly one of VALUE and --file FILE");
            });
        }

        _form = hasValue
            ? new ByteFormOptions(command, "KEY, VALUE and printed values")
            : new ByteFormOptions(command, "KEY and printed values");
    }

    /// <summary>Adds KEY and its form to a command, and <c>--all-keys</c> if that may take its place.</summary>
    public static KeyArguments Key(Command command, bool mayBeAll = false) => new(command, hasValue: false, mayBeAll);

    /// <summary>Adds KEY, VALUE, <c>--file</c> and their form to a command.</summary>
    public static KeyArguments KeyAndValue(Command command) => new(command, hasValue: true);

    /// <summary>The form of keys and values.</summary>
    public ByteForm FormOf(ParseResult parsed) => _form.Read(parsed);

    /// <summary>The key as it was given, to be named in a line.</summary>
    public string Name(ParseResult parsed) => Printable.Line(parsed.GetValue(_key) ?? "''");

    /// <summary>The key. It is empty only for <c>--all-keys</c>.</summary>
    /// <exception cref="UsageException">It is missing or empty, or has another form.</exception>
    public Key KeyOf(ParseResult parsed) => AllKeys.OrKey(parsed, FormOf(parsed).KeyOf("KEY", parsed.GetValue(_key)));

    /// <summary>The value, which is read now if it is not in the words.</summary>
    /// <param name="parsed">The call.</param>
    /// <param name="input">The standard input; null: something else reads it.</param>
    /// <exception cref="UsageException">It has another form, a file cannot be read, or it is too much.</exception>
    public ReadOnlyMemory<byte> ValueOf(ParseResult parsed, Stream? input)
    {
        if (parsed.GetValue(_file!) is { } file) return file == "-" ? ReadInput(input) : Read(file);
        var token = parsed.GetResult(_value!)!.Tokens[0];
        return token.Value == "-" && !Arguments.IsBehindDashes(parsed, token)
            ? ReadInput(input)
            : FormOf(parsed).Read("VALUE", token.Value);
    }

    private static byte[] ReadInput(Stream? input)
    {
        return input is null
            ? throw new UsageException("cannot read a value from standard input inside the shell; use --file FILE")
            : Read(input, "the standard input");
    }

    private static byte[] Read(string file)
    {
        try
        {
            using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            return Read(stream, file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"cannot read {file}: {e.Message}");
        }
    }

    private static byte[] Read(Stream input, string name)
    {
        using var all = new MemoryStream();
        var buffer = new byte[64 * 1024];
        for (int read; (read = input.Read(buffer, 0, buffer.Length)) > 0;)
        {
            if (all.Length + read > MaxBytes)
                throw new UsageException($"{name} is too large for a value: it has more than {MaxBytes} bytes");
            all.Write(buffer, 0, read);
        }

        return all.ToArray();
    }
}
