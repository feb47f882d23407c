# frozen_string_literal: true

module Minicloud
  # Lets a program open its standard streams by their paths. Such a path would otherwise become a plain file.
  module Streams
    DESCRIPTORS = { '/dev/stdin' => 0, '/dev/stdout' => 1, '/dev/stderr' => 2 }.freeze #: Hash[String, Integer]

    #: (*Object, **Object) -> void
    def initialize(*args, **options)
      if (descriptor = DESCRIPTORS[args.first])
        super(descriptor, descriptor.zero? ? 'r' : 'w', autoclose: false)
        self.sync = true
      else
        super
      end
    end

    # `File.write` does not create a File.
    module OfClass
      #: (Object, *Object, **Object) -> Integer
      def write(path, *args, **)
        DESCRIPTORS.key?(path) ? File.open(path, 'w') { _1.write(args.first) } : super
      end
    end

    File.prepend(self)
    File.singleton_class.prepend(OfClass)
  end
end
