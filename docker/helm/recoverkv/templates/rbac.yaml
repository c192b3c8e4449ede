# The account of the pods' init container. The node's container does not get its token.
{{ include "recoverkv.account" (dict "root" . "suffix" "") }}
