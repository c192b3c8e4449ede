using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>put KEY VALUE|-|--file FILE [--lease ID|--ttl DURATION|--keep-lease] [--previous]
/// [--hex|--base64]</c></summary>
internal static class PutCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        KeyLifeOptions life = null!;
        var previous = Arguments.Previous();
        var command = context.NewCommand("put", "Set the value of a key", parsed =>
        {
            var key = words.KeyOf(parsed);
            var value = words.ValueOf(parsed, context.FreeInput);
            var options = life.Read(parsed);
            return async (client, cancellation) =>
            {
                var withPrevious = parsed.GetValue(previous);
                var writing = options is null
                    ? client.PutAsync(key, value, withPrevious, cancellation)
                    : client.PutAsync(key, value, options with { ReturnPrevious = withPrevious }, cancellation);
                var result = await writing.OrHistoryAsync();
                VersionOutput.WriteWritten(context.Terminal, parsed, result, words.FormOf(parsed), withPrevious);
                await UndoHint.PrintAsync(context, parsed, client, new KeyEdit(key).At(result.Revision));
                return ExitCode.Done;
            };
        });
        words = KeyArguments.KeyAndValue(command);
        life = new KeyLifeOptions(command);
        return command.With(previous, JsonOutput.NewOption());
    }
}
