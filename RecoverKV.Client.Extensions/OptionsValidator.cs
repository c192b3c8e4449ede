using Microsoft.Extensions.Options;

namespace RecoverKV.Client.Extensions;

/// <summary>Rejects invalid options when the host starts, or when a client is first resolved.</summary>
internal sealed class OptionsValidator : IValidateOptions<RecoverKvOptions>
{
    public ValidateOptionsResult Validate(string? name, RecoverKvOptions options)
    {
        try
        {
            options.Resolve();
            return ValidateOptionsResult.Success;
        }
        catch (ArgumentException e)
        {
            var client = string.IsNullOrEmpty(name) ? "the RecoverKV client" : $"the RecoverKV client \"{name}\"";
            return ValidateOptionsResult.Fail($"Invalid options for {client}: {e.Message}");
        }
    }
}
