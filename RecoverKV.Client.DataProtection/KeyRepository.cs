using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.DataProtection;

/// <summary>Stores each element of the key ring under the prefix and a random id. Thread-safe.</summary>
internal sealed class KeyRepository(IRecoverKvClient client, string prefix) : IDeletableXmlRepository
{
    private readonly KeyRange _range = KeyRange.Prefix(prefix);

    public IRecoverKvClient Client => client;

    public IReadOnlyCollection<XElement> GetAllElements() => [.. Read().Select(stored => stored.Element)];

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        client.PutAsync($"{prefix}{Guid.NewGuid()}", element.ToString(SaveOptions.DisableFormatting))
            .GetAwaiter().GetResult();
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        var all = Read();
        chooseElements(all);
        try
        {
            foreach (var stored in all.Where(each => each.DeletionOrder is not null).OrderBy(e => e.DeletionOrder))
                client.DeleteAsync(stored.Key).GetAwaiter().GetResult();
            return true;
        }
        catch (RecoverKvException)
        {
            return false;
        }
    }

    /// <summary>Calls the action once, and then after each change, until the watch fails. If the change only adds
    /// a key to the ring, the action gets its id.</summary>
    public async Task WatchAsync(Action<Guid?> changed, CancellationToken cancellation)
    {
        var revision = (await client.RangeAsync(_range, cancellation).ConfigureAwait(false)).Revision;
        changed(null);
        var changes = client.WatchAsync(_range, new() { FromRevision = revision + 1 }, cancellation);
        await foreach (var change in changes.ConfigureAwait(false))
        {
            if (IsElement(change.Item)) changed(AddedKey(change));
        }
    }

    private static Guid? AddedKey(WatchEvent change) =>
        change is { Kind: WatchEventKind.Put, Item.Version: 1 } && Parse(change.Item).Element is var element
        && element.Name == "key" && Guid.TryParse(element.Attribute("id")?.Value, out var id)
            ? id
            : null;

    // An element that cannot be read is not skipped, because it may revoke a key.
    private static Stored Parse(KeyValue item)
    {
        try
        {
            return new Stored(item.Key, XElement.Parse(item.Text));
        }
        catch (XmlException e)
        {
            throw new InvalidDataException($"The key \"{item.Key}\" of the key ring is not XML: {e.Message}", e);
        }
    }

    // The prefix of another application's ring may begin with this one.
    private bool IsElement(KeyValue item) => Guid.TryParse(item.Key.Bytes.Span[new Key(prefix).Length..], out _);

    private Stored[] Read() =>
        [.. client.RangeAsync(_range).GetAwaiter().GetResult().Items.Where(IsElement).Select(Parse)];

    private sealed record Stored(Key Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }
}
