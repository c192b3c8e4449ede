using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>put KEY VALUE|-|--file FILE [--lease ID|--ttl DURATION|--keep-lease] [--hex|--base64]</c></summary>
internal static class PutCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        KeyLifeOptions life = null!;
        var command = context.NewCommand("put", "Set the value of a key", parsed =>
        {
            var key = words.KeyOf(parsed);
            var value = words.ValueOf(parsed, context.FreeInput);
            var options = life.Read(parsed);
            return async (client, cancellation) =>
            {
                Task<WriteResult> PutAsync(bool returnPrevious) => options is null
                    ? client.PutAsync(key, value, returnPrevious, cancellation)
                    : client.PutAsync(key, value, options with { ReturnPrevious = returnPrevious }, cancellation);

                var edit = new KeyEdit(key);
                WriteResult result;
                try
                {
                    result = await PutAsync(returnPrevious: true).OrHistoryAsync();
                }
                catch (PermissionDeniedException)
                {
                    // The user may be allowed to write the key, but not to read it.
                    edit = edit with { IsUnreadable = true };
                    result = await PutAsync(returnPrevious: false).OrHistoryAsync();
                }

                var form = words.FormOf(parsed);
                if (JsonOutput.IsRequested(parsed)) VersionOutput.WriteWrittenJson(context.Terminal, result, form);
                else VersionOutput.WriteWritten(context.Terminal, result, form);
                await UndoHint.PrintAsync(context, parsed, client, edit.At(result.Revision));
                return ExitCode.Done;
            };
        });
        words = KeyArguments.KeyAndValue(command);
        life = new KeyLifeOptions(command);
        return command.With(JsonOutput.NewOption());
    }
}
