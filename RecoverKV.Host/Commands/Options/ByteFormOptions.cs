using System.CommandLine;

namespace RecoverKV.Host.Commands;

/// <summary><c>--hex</c> and <c>--base64</c>, for bytes that no word can hold.</summary>
internal sealed class ByteFormOptions
{
    private readonly Option<bool> _hex;
    private readonly Option<bool> _base64;

    /// <summary>Adds them to a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="subject">The arguments and output that they apply to, for the help text.</param>
    public ByteFormOptions(Command command, string subject)
    {
        _hex = Arguments.Flag("--hex", $"Use hexadecimal for {subject}.");
        _base64 = Arguments.Flag("--base64", $"Use base64 for {subject}.");
        command.With(_hex, _base64);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_hex) && result.GetValue(_base64))
                result.AddError("--hex and --base64 cannot be used together");
        });
    }

    /// <summary>What they say.</summary>
    public ByteForm Read(ParseResult parsed) =>
        parsed.GetValue(_hex) ? ByteForm.Hex : parsed.GetValue(_base64) ? ByteForm.Base64 : ByteForm.Text;
}
